/**
 * The notice that a Retry or a Skip does not use changed definitions. The controller writes it, and krt repeats it
 * after a failure.
 */
import { listOf } from "../compile/field-error.ts";

/** Adds the notice to the description of a Retry or a Skip. */
export function withChangeNotice(description: string, changedTemplates: readonly string[] = []): string {
  if (changedTemplates.length === 0) return description;
  const verb = changedTemplates.length === 1 ? "has" : "have";
  return `${description}; ${listOf(changedTemplates)} ${verb} changed since the run started, but the run keeps its original version (start a new run to use the changes)`;
}

/** Returns the notice in the message of a Retry or a Skip, without its advice. */
export const changeNoticeIn = (message: string): string | undefined =>
  /; ([^;]+ changed since the run started, but the run keeps its original version) \(/.exec(message)?.[1];
