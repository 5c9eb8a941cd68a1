import type { Frame } from "#runtime/link/frames.ts";
import { CallFailedError, type FunctionResponse } from "./call.ts";

/** Headers that delimit the body, belong to the connection, mark a response of the platform, or control nginx. */
const reservedNames =
  /^(?:content-(?:length|type)|transfer-encoding|trailer|connection|keep-alive|upgrade|kruntimes-.*|x-accel-.*)$/i;
/** RFC 9110, 5.6.2 and 5.5. */
const nameForm = /^[\w!#$%&'*+.^`|~-]+$/;
const valueForm = /^[\t\x20-\x7e\x80-\xff]*$/;

const invalidResponse = (problem: string) =>
  new CallFailedError("HandlerFailed", `the handler responded with ${problem}`);

/**
 * The status and headers that a worker sent, with names in lower case. A header with several values is a list.
 *
 * @throws CallFailedError if they are not valid in HTTP
 */
export function responseHead(
  { status, headers }: Frame["head"],
  contentType: string,
): Pick<FunctionResponse, "status" | "headers" | "contentType"> {
  if (status !== undefined && !isStatus(status))
    throw invalidResponse(`the status ${JSON.stringify(status)}; use a number from 200 to 599`);

  const handlerHeaders = new Map<string, string | string[]>();
  for (const [name, rawValue] of Object.entries(headers ?? {})) {
    if (reservedNames.test(name)) continue;

    const key = name.toLowerCase();
    const added = [rawValue].flat().flatMap((value: unknown) => (value === null ? [] : [headerValue(name, value)]));
    const values = [handlerHeaders.get(key) ?? [], added].flat();
    if (values[0] !== undefined) handlerHeaders.set(key, values.length === 1 ? values[0] : values);
  }

  return {
    contentType: headerValue("content-type", contentType),
    ...(status !== undefined && { status }),
    ...(handlerHeaders.size > 0 && { headers: Object.fromEntries(handlerHeaders) }),
  };
}

function headerValue(name: string, value: unknown): string {
  if (typeof value === "object")
    throw invalidResponse(`an object in the header "${name}"; use a string or a list of strings`);
  if (!nameForm.test(name) || !valueForm.test(String(value)))
    throw invalidResponse(
      `an invalid character in the header "${name}"; encode the value, for example with percent-encoding`,
    );
  return String(value);
}

const isStatus = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 200 && Number(value) <= 599;
