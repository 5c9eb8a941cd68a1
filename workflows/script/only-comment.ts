import { invalid } from "#api/validation/rule.ts";
import type { FieldError } from "../compile/field-error.ts";
import type { Language } from "./language.ts";

/** Matches the start of a line that is neither blank nor a comment. A `#!` line counts as a comment. */
const command = /^[^\S\r\n]*(?!#|\/\/(?:\s|$))\S/m;
const commandInNode = /^[^\S\r\n]*(?!#|\/\/)\S/m;

/**
 * Rejects a script that would succeed without doing anything. With `run: >`, YAML joins the commands to a comment on
 * the first line.
 */
export function onlyCommentErrors(text: string, language: Language | undefined, path: string): FieldError[] {
  if (language === "other" || (language === "node" ? commandInNode : command).test(text) || text.trim() === "")
    return [];

  const advice =
    "If YAML has joined your commands to the comment, write `run: |` instead of `run: >`. If the script should do nothing, add a command such as `true`.";
  return [invalid(path, "the script is only a comment, so it would run no command", advice)];
}
