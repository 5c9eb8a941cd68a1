/**
 * Turns a script with evaluated expressions into a file. Text from a workflow or action file is pasted, as on GitHub. A
 * value from outside stays data, usually in an environment variable. Where that cannot be guaranteed, the step fails.
 */
import { ScriptParseError } from "#workflows/script/placement.ts";
import { StepError } from "../step-error.ts";
import { isTrusted, stringOf, type Text } from "../text.ts";
import { Draft, type Script } from "./draft.ts";
import { writeProgramValues } from "./program.ts";
import { writeShellValues } from "./shell.ts";

export type ScriptLanguage = "bash" | "sh" | "python" | "node" | "other";

/** @throws StepError if a value from outside could become code */
export function scriptOf(text: Text, language: ScriptLanguage): Script {
  const pieces = text.map((piece) => (isInert(piece.value) ? { ...piece, trusted: true } : piece));
  if (isTrusted(pieces)) return { source: stringOf(pieces), variables: {} };

  const draft = new Draft(pieces);
  try {
    return language === "bash" || language === "sh"
      ? writeShellValues(draft, language)
      : writeProgramValues(draft, language);
  } catch (error) {
    if (!(error instanceof ScriptParseError)) throw error;
    throw new StepError(
      `line ${draft.lineAt(error.offset)} of the script: ${error.message}, so values from outside the workflow cannot be inserted safely. ` +
        "Fix the script, or pass the values through env.",
    );
  }
}

/** Numbers, booleans and commit IDs are not code in any position. */
const isInert = (value: string): boolean => /^(-?\d+(\.\d+)?|true|false|[0-9a-f]{40}|)$/.test(value);
