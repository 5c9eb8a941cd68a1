import type { Span } from "#workflows/expressions/template.ts";
import type { Rejection } from "#workflows/script/placement.ts";
import { StepError } from "../step-error.ts";
import type { Text } from "../text.ts";

export interface Script {
  readonly source: string;
  /** The environment variables that the source refers to. */
  readonly variables: Readonly<Record<string, string>>;
}

/** The position of a value from outside. */
export interface Slot extends Span {
  readonly value: string;
}

/** A word that no language splits, expands or unquotes. It can still be the name of a command or a function. */
export const isPlainWord = (value: string): boolean => /^[\w@+./][\w@+=:,./-]*$/.test(value);

/**
 * A script in which each value from outside is replaced by a placeholder, so that no value affects how the script is
 * parsed.
 */
export class Draft {
  readonly text: string = "";
  readonly slots: Slot[] = [];
  readonly #variables: Record<string, string> = {};

  constructor(pieces: Text) {
    for (const { value, trusted, source = "" } of pieces) {
      const start = this.text.length;
      this.text += trusted ? value : "\uFFFC";
      if (!trusted) this.slots.push({ start, end: start + 1, sourceStart: start, source, value });
    }
  }

  /** Returns the name of a new variable with the value. */
  variable(value: string): string {
    const name = `KRT_EXPR_${Object.keys(this.#variables).length + 1}`;
    this.#variables[name] = value;
    return name;
  }

  lineAt(offset: number): number {
    return this.text.slice(0, offset).split("\n").length;
  }

  /** Returns a part of the text, with the values in place of their placeholders. */
  pasted(start: number, end: number): string {
    const slots = this.slots.filter((slot) => slot.start >= start && slot.end <= end);
    return this.#replace(
      start,
      end,
      slots.map((slot) => ({ ...slot, code: slot.value })),
    );
  }

  finish(replacements: readonly Replacement[]): Script {
    return { source: this.#replace(0, this.text.length, replacements), variables: this.#variables };
  }

  /** The message does not quote the value, which might be a secret. */
  rejection({ source, start }: Slot, { message }: Pick<Rejection, "message">): StepError {
    return new StepError(
      `line ${this.lineAt(start)} of the script: the value of \${{ ${source} }} comes from outside the workflow file, and ${message}. ` +
        "Pass the value through env, check it in the script, and use the variable instead.",
    );
  }

  #replace(from: number, to: number, replacements: readonly Replacement[]): string {
    const parts = replacements.map(
      ({ start, code }, index) => this.text.slice(replacements[index - 1]?.end ?? from, start) + code,
    );
    return parts.join("") + this.text.slice(replacements.at(-1)?.end ?? from, to);
  }
}

export interface Replacement {
  readonly start: number;
  readonly end: number;
  readonly code: string;
}
