import { printableLines } from "#sdk/text.ts";
import type { Output } from "../environment.ts";
import type { Format } from "./format.ts";

/** A stream that keeps the promise of {@link Output}: whatever a command writes as text cannot steer the terminal. */
export function forPeople(stream: Output): Output {
  return {
    write: (text) => stream.write(typeof text === "string" ? printableLines(text, stream.color) : text),
    get isTerminal() {
      return stream.isTerminal;
    },
    get color() {
      return stream.color;
    },
    columns: () => stream.columns(),
    rows: () => stream.rows(),
    onResize: (listener) => stream.onResize(listener),
  };
}

/** Writes what was asked for in a format: data comes to other programs as it is, and is made safe for people only. */
export function writeAs(format: Format["as"], out: Output, text: string): void {
  out.write(format === "table" || out.isTerminal ? text : Buffer.from(text));
}
