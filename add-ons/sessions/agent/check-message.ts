import { Type } from "@sinclair/typebox";
import { checkSchema, describeValue } from "#api/schema/check.ts";
import type { TSchema } from "#api/schema/kind.ts";
import { type ClientMessage, clientMessages, SessionOperation } from "#api/sessions/messages.ts";
import { isObject } from "#util/json.ts";
import { checkSessionPath } from "./paths.ts";

const { send } = clientMessages;
/**
 * An invalid message closes the connection, but an invalid operation only fails. The operation is therefore checked
 * separately.
 */
const messages = new Map<unknown, TSchema>(Object.entries(clientMessages)).set("send", {
  ...send,
  properties: { ...send.properties, operation: Type.Object({}) },
});
const operations = new Map<unknown, TSchema>(Object.entries(SessionOperation.properties));
const formats = { "session-path": checkSessionPath };

/** Returns the problem with a client's message and its location, or undefined if the message is valid. */
export function checkMessage(message: ClientMessage): string | undefined {
  const value: unknown = message;
  if (!isObject(value)) return "a message must be a JSON object";

  const schema = messages.get(value.type);
  if (schema === undefined) {
    return `type: ${describeValue(value.type)} is unknown; use one of ${[...messages.keys()].join(", ")}`;
  }

  const problem = checkSchema(schema, value, formats);
  return problem && `${problem.field}: ${problem.message}`;
}

/** Returns the problem with an operation and its field, or undefined if the operation is valid. */
export function checkOperation(operation: SessionOperation): string | undefined {
  const [[name, content] = [], ...others] = Object.entries(operation);
  const schema = operations.get(name);
  if (schema === undefined || others.length > 0) {
    return `operation: must have exactly one of ${[...operations.keys()].join(", ")}`;
  }

  const problem = checkSchema(schema, content, formats);
  if (problem !== undefined) return `operation.${name}${problem.field && `.${problem.field}`}: ${problem.message}`;
  return operation.command?.argv?.join() === ""
    ? "operation.command.argv: the name of the program is empty"
    : undefined;
}
