import type { ClientMessage, SessionOperation } from "#api/session-api.ts";
import { checkSessionPath } from "./paths.ts";

type Fields = Readonly<Record<string, unknown>>;
type Test = (value: unknown) => boolean;

const isText: Test = (value) => typeof value === "string";
const isFlag: Test = (value) => typeof value === "boolean";
const isCount: Test = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const isSize: Test = (value) => isCount(value) && (value as number) >= 1 && (value as number) <= 10_000;
const isRecord = (value: unknown): value is Fields =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const isTexts: Test = (value) => Array.isArray(value) && value.every(isText);
const isVariables: Test = (value) => isRecord(value) && Object.values(value).every(isText);
/** {@link checkFields} applies the rules for paths to the fields with this test, so that the error can state the rule. */
const isPath: Test = (value) => isText(value);
const isTerminal: Test = (value) => isRecord(value) && isSize(value.columns) && isSize(value.rows);

/** Members of each operation; those that begin with `?` may be absent. */
const operations: Readonly<Record<string, Readonly<Record<string, Test>>>> = {
  command: {
    "?argv": isTexts,
    "?shell": isText,
    "?directory": isPath,
    "?env": isVariables,
    "?input": isFlag,
    "?terminal": isTerminal,
    "?background": isFlag,
    "?timeoutMs": isTimeout,
  },
  readFile: { path: isPath, "?offset": isCount, "?length": isCount },
  writeFile: { path: isPath, "?mode": isCount, "?append": isFlag },
  listFiles: { path: isPath, "?limit": isSize, "?after": isText },
  makeDirectory: { path: isPath },
  remove: { path: isPath },
  rename: { from: isPath, to: isPath },
  copy: { from: isPath, to: isPath },
  extract: { path: isPath },
};

function isTimeout(value: unknown): boolean {
  return isCount(value) && (value as number) > 0 && (value as number) < 2 ** 31;
}

const messages: Readonly<Record<string, Readonly<Record<string, Test>>>> = {
  send: { operation: isRecord, "?after": isCount },
  attach: { "?after": isCount },
  input: { offset: isCount, "?end": isFlag },
  resize: { columns: isSize, rows: isSize },
  acknowledge: { seq: isCount },
  cancel: {},
  list: {},
};

/** Returns the problem with a client's message and its location, or undefined if the message is valid. */
export function checkMessage(message: ClientMessage): string | undefined {
  const value: unknown = message;
  if (!isRecord(value)) return "a message must be a JSON object";
  const form = Object.hasOwn(messages, String(value.type)) ? messages[String(value.type)] : undefined;
  if (form === undefined)
    return `type: ${String(value.type)} is unknown; use one of ${Object.keys(messages).join(", ")}`;
  if (value.type !== "list" && !(isText(value.id) && /^[A-Za-z0-9_.-]{1,128}$/.test(value.id as string))) {
    return "id: must be 1 to 128 letters, digits, '-', '_' or '.'";
  }
  return checkFields("", value, form, ["type", "id"]);
}

/** Returns the problem with an operation and its field, or undefined if the operation is valid. */
export function checkOperation(asked: SessionOperation): string | undefined {
  const operation = asked as Fields;
  const [name = "", ...others] = Object.keys(operation);
  const form = Object.hasOwn(operations, name) ? operations[name] : undefined;
  if (form === undefined || others.length > 0)
    return `operation: must have exactly one of ${Object.keys(operations).join(", ")}`;
  const content = operation[name];
  if (!isRecord(content)) return `operation.${name}: must be an object`;
  const problem = checkFields(`operation.${name}.`, content, form, []);
  if (problem !== undefined || name !== "command") return problem;
  const isCommand = (content.argv === undefined) !== (content.shell === undefined);
  return isCommand && content.argv?.toString() !== ""
    ? undefined
    : "operation.command: must have exactly one of argv and shell";
}

function checkFields(path: string, value: Fields, form: Readonly<Record<string, Test>>, more: readonly string[]) {
  for (const [name, test] of Object.entries(form)) {
    const field = name.replace("?", "");
    if (value[field] === undefined && name.startsWith("?")) continue;
    if (!test(value[field])) return `${path}${field}: ${JSON.stringify(value[field])?.slice(0, 60)} is not valid`;
    const problem = test === isPath ? checkSessionPath(value[field] as string) : undefined;
    if (problem !== undefined) return `${path}${field}: ${problem}`;
  }
  const known = [...more, ...Object.keys(form).map((name) => name.replace("?", ""))];
  const unknown = Object.keys(value).find((name) => !known.includes(name));
  return unknown === undefined ? undefined : `${path}${unknown}: unknown field`;
}
