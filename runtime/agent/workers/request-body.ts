import { isUtf8 } from "node:buffer";
import { charsetOf, encodingOf } from "#util/charset.ts";
import { decodeText } from "#util/text-file.ts";
import { CallFailedError, type FunctionCall } from "./call.ts";

const textTypes = /^\s*(?:text\/|(?:application\/json|[^;]*\+json)\s*(?:;|$))/i;

/**
 * The body as Python and JavaScript workers read it: text and JSON in UTF-8, anything else unchanged.
 *
 * @throws CallFailedError InvalidInput if the charset is unknown or the body is not valid in it
 */
export function utf8Body({ body, contentType = "application/json" }: FunctionCall): Uint8Array {
  if (body.byteLength === 0 || !textTypes.test(contentType)) return body;

  const charset = charsetOf(contentType);
  const declared = charset === undefined ? "utf-8" : encodingOf(charset);
  if (declared === undefined) {
    throw new CallFailedError("InvalidInput", `the charset "${charset}" in Content-Type is not supported; send UTF-8`);
  }

  if (declared === "utf-8" && isUtf8(body)) return body;

  const text = decodeText(body, declared);
  if (text !== undefined) return Buffer.from(text);

  const advice = "specify its charset in Content-Type, or send it as application/octet-stream";
  throw new CallFailedError("InvalidInput", `the body is not valid ${charset ?? declared}; ${advice}`);
}
