import type { Frame } from "#runtime/link/frames.ts";
import { CallFailedError, type FunctionAnswer } from "./call.ts";

/** Headers that delimit the body, belong to the connection, mark a response of the platform, or control nginx. */
const reservedNames =
  /^(?:content-(?:length|type)|transfer-encoding|trailer|connection|keep-alive|upgrade|kruntimes-.*|x-accel-.*)$/i;
/** RFC 9110, 5.6.2 and 5.5. */
const nameForm = /^[\w!#$%&'*+.^`|~-]+$/;
const valueForm = /^[\t\x20-\x7e\x80-\xff]*$/;

const refusal = (what: string) => new CallFailedError("HandlerFailed", `the handler responded with ${what}`);

/**
 * The status and headers that a worker sent, with names in lower case. A header with several values is a list.
 *
 * @throws CallFailedError if they are not valid in HTTP
 */
export function answerHead(
  { status, headers }: Frame["head"],
  contentType: string,
): Pick<FunctionAnswer, "status" | "headers" | "contentType"> {
  if (status !== undefined && !isStatus(status))
    throw refusal(`the status ${JSON.stringify(status)}; use a number from 200 to 599`);
  const own = new Map<string, string | string[]>();
  for (const [name, given] of Object.entries(headers ?? {})) {
    if (reservedNames.test(name)) continue;
    const key = name.toLowerCase();
    const added = [given].flat().flatMap((value: unknown) => (value === null ? [] : [headerValue(name, value)]));
    const values = [own.get(key) ?? [], added].flat();
    if (values[0] !== undefined) own.set(key, values.length === 1 ? values[0] : values);
  }
  return {
    contentType: headerValue("content-type", contentType),
    ...(status !== undefined && { status }),
    ...(own.size > 0 && { headers: Object.fromEntries(own) }),
  };
}

function headerValue(name: string, value: unknown): string {
  if (typeof value === "object") throw refusal(`an object in the header "${name}"; use a string or a list of strings`);
  if (!nameForm.test(name) || !valueForm.test(String(value)))
    throw refusal(`an invalid character in the header "${name}"; encode the value, for example with percent-encoding`);
  return String(value);
}

const isStatus = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 200 && Number(value) <= 599;
