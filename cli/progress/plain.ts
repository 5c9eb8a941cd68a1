import type { Cancel, Clock } from "#kube/ports.ts";
import { paint } from "#sdk/text.ts";
import type { Output } from "../environment.ts";
import { changeLines } from "./changes.ts";
import type { Display } from "./display.ts";
import { type LogLine, separator } from "./log-line.ts";
import type { View } from "./view.ts";

/**
 * A phase change and a program's last output arrive separately, and the phase can arrive first. The phase is delayed by this long, so
 * that it appears after the output.
 */
const holdMs = 20;

/** Prints one line for each change. Used for files, pipes and terminals that cannot be redrawn. */
export class PlainDisplay implements Display {
  readonly #out: Output;
  readonly #clock: Clock;
  #view: View | undefined;
  #held: string[] = [];
  #cancelHold: Cancel | undefined;

  constructor(out: Output, clock: Clock) {
    this.#out = out;
    this.#clock = clock;
  }

  update(view: View): void {
    this.#held.push(...changeLines(this.#view, view));
    this.#view = view;
    if (this.#held.length === 0) return;
    this.#cancelHold ??= this.#clock.after(holdMs, () => this.#release());
  }

  log({ label, stream, text }: LogLine): void {
    const before = `${label}${separator(stream)}`;
    this.#out.write(Buffer.from(`${this.#out.color ? paint(before, "dim") : before}${text}\n`));
  }

  note(text: string): void {
    this.#release();
    this.#out.write(`${text}\n`);
  }

  /** Does nothing, because there are no prompts without a terminal. */
  hold(): void {}

  end(): void {
    this.#release();
  }

  #release(): void {
    this.#cancelHold?.();
    this.#cancelHold = undefined;
    const lines = this.#held;
    this.#held = [];
    if (lines.length > 0) this.#out.write(`${lines.join("\n")}\n`);
  }
}
