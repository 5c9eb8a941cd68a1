import { printableLines } from "#sdk/text.ts";
import type { Output } from "../environment.ts";
import type { Format } from "./format.ts";

/** Wraps a stream to enforce the contract of {@link Output}: strings cannot control the terminal. */
export function humanReadable(stream: Output): Output {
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

/** Writes formatted output. Machine-readable data is written unchanged, unless it goes to a terminal. */
export function writeAs(format: Format["as"], out: Output, text: string): void {
  out.write(format === "table" || out.isTerminal ? text : Buffer.from(text));
}
