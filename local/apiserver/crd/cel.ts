/** Evaluates the Common Expression Language (CEL) on JSON values. */

import {
  type CelInput,
  CelScalar,
  celEnv,
  celMethod,
  isCelError,
  isCelList,
  isCelMap,
  mapType,
  parse,
  plan,
} from "@bufbuild/cel";
import { strings } from "@bufbuild/cel/ext";

/** Evaluation failed, for example because a field is missing. */
export class CelError extends Error {
  override readonly name = "CelError";
}

/** A value that may be absent. The library has no optional type, so this is a map with the methods of one. */
export const optional = (value: unknown): object => ({ value });

const { BOOL, DYN } = CelScalar;
const env = celEnv({
  funcs: [
    ...strings,
    celMethod("hasValue", mapType(DYN, DYN), [], BOOL, function () {
      return this.has("value");
    }),
    celMethod("value", mapType(DYN, DYN), [], DYN, function () {
      const value = this.get("value");
      if (value === undefined) throw new Error("optional.none() dereference");
      return value;
    }),
  ],
});

/** Kubernetes requires `self.__function__` for a field whose name is a reserved word. */
export const unescapeFields = (source: string): string => source.replace(/\.__([a-z]+)__\b/g, ".$1");

/** Parsing is slow, so an expression is parsed when it is first needed. */
const programs = new Map<string, (variables: Record<string, CelInput>) => unknown>();

/** @throws CelError, or another error if the syntax is invalid */
export function evaluateCel(source: string, variables: Readonly<Record<string, unknown>>): unknown {
  const program = programs.get(source) ?? plan(env, parse(unescapeFields(source)));
  programs.set(source, program);

  const result = program(Object.fromEntries(membersOf(variables)));
  if (isCelError(result)) throw new CelError(result.message);
  return result;
}

/** Stored objects are frozen and share their unchanged parts, so each part is converted once. */
const converted = new WeakMap<object, CelInput>();

/** Converts integers to `bigint`, because the library treats every `number` as a double. */
function toCel(value: unknown): CelInput {
  if (Number.isInteger(value)) return BigInt(value as number);
  if (typeof value !== "object" || value === null || isCelMap(value) || isCelList(value)) return value as CelInput;

  const result = converted.get(value) ?? (Array.isArray(value) ? value.map(toCel) : new Map(membersOf(value)));
  if (Object.isFrozen(value)) converted.set(value, result);
  return result;
}

const membersOf = (object: object): [string, CelInput][] =>
  Object.entries(object)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, toCel(value)]);
