import type { LogLine } from "./log-line.ts";
import type { View } from "./view.ts";

/** How progress is shown. */
export interface Display {
  /** Updates the display after something has changed or time has passed. */
  update(view: View): void;
  log(line: LogLine): void;
  /** Prints a message from krt itself. */
  note(text: string): void;
  /** Pauses or resumes drawing, while something else such as a prompt uses the terminal. */
  hold(isHeld: boolean): void;
  /** Flushes pending output and erases the live display. Call it last. */
  end(): void;
}
