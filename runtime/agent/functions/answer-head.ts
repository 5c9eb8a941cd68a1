import type { Frame } from "#runtime/link/frames.ts";
import { CallFailedError, type FunctionAnswer } from "./call.ts";

/** What says where a body ends, belongs to a connection, or tells callers that the platform speaks. */
const notTheHandlers =
  /^(?:content-(?:length|type)|transfer-encoding|trailer|connection|keep-alive|upgrade|kruntimes-.*)$/;
/** RFC 9110, 5.6.2 and 5.5. */
const nameForm = /^[\w!#$%&'*+.^`|~-]+$/;
const valueForm = /^[\t\x20-\x7e\x80-\xff]*$/;

const refusal = (what: string) => new CallFailedError("HandlerFailed", `the handler answered with ${what}`);

/** Status and headers as a worker has sent them, names in lower case. @throws CallFailedError for what HTTP cannot say */
export function answerHead(
  { status, headers }: Frame["head"],
  contentType: string,
): Pick<FunctionAnswer, "status" | "headers" | "contentType"> {
  if (status !== undefined && !isStatus(status))
    throw refusal(`the status ${JSON.stringify(status)}; give a number from 200 to 599`);
  const own = Object.entries(headers ?? {})
    .map(([name, value]) => [name.toLowerCase(), String(value)] as const)
    .filter(([name]) => !notTheHandlers.test(name));
  for (const [name, value] of [...own, ["content-type", contentType] as const]) {
    if (!nameForm.test(name) || !valueForm.test(value))
      throw refusal(`a character in the header "${name}" that HTTP does not allow there; encode it`);
  }
  return {
    contentType,
    ...(status !== undefined && { status }),
    ...(own.length > 0 && { headers: Object.fromEntries(own) }),
  };
}

const isStatus = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) >= 200 && Number(value) <= 599;
