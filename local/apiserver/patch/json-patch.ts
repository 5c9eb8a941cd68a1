/** JSON patch (RFC 6902). */
import jsonPatch, { type Operation } from "fast-json-patch";
import { errorMessage } from "#util/error-message.ts";

/** The document is not a JSON patch. It has the wrong shape, an unknown operation or a malformed pointer. */
export class PatchSyntaxError extends Error {
  override readonly name = "PatchSyntaxError";
}

/** The patch cannot be applied because of a missing path, an index out of bounds or a failed test. */
export class PatchApplyError extends Error {
  override readonly name = "PatchApplyError";
}

/** The library's further lines contain the whole document. */
const firstLineOf = (error: unknown): string => errorMessage(error).split("\n", 1).join();

/** @throws PatchSyntaxError */
export function parseJsonPatch(patch: unknown): Operation[] {
  const operations = patch as Operation[];
  const error = jsonPatch.validate(operations);
  if (error) throw new PatchSyntaxError(firstLineOf(error));
  return operations;
}

/**
 * Returns the patched document, and changes neither argument.
 *
 * @throws PatchApplyError if any operation fails
 */
export function applyJsonPatch(document: unknown, operations: readonly Operation[]): unknown {
  try {
    // A later operation can edit the value that an earlier operation has added.
    return jsonPatch.applyPatch(structuredClone(document), structuredClone(operations), true).newDocument;
  } catch (error) {
    throw new PatchApplyError(firstLineOf(error));
  }
}
