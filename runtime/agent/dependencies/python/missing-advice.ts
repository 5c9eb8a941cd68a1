/** Explains why a command or a module is missing from a job's environment. This module is pure. */
import { posix } from "node:path";
import { propertiesOf } from "#util/json.ts";
import { at } from "../documents.ts";
import type { PythonPlan, Target } from "./plan-types.ts";
import { packageName } from "./requirements.ts";
import { leftOutAdvice } from "./target.ts";

/** Returns undefined unless the project explains why the name is missing. */
export function missingAdvice(name: string, target: Target, plan: PythonPlan, hasUv: boolean): string | undefined {
  if (name === "uv" && !hasUv && target.pyproject !== undefined)
    return "To provide uv to the steps, add a [tool.uv] table to pyproject.toml.";
  return ownProjectAdvice(name, target, plan) ?? leftOutAdvice(target, name);
}

function ownProjectAdvice(name: string, { pyproject, directory }: Target, { own, from }: PythonPlan) {
  const isInstalled = own.root !== undefined || own.locals.some(({ path }) => path === directory);
  if (isInstalled || !/\.(txt|in)$/.test(from)) return undefined;

  const tables = [at(pyproject, "project"), at(pyproject, "tool", "poetry")];
  const declares = (table: unknown) =>
    Object.hasOwn(propertiesOf(at(table, "scripts")), name) ||
    packageName(String(at(table, "name") ?? "")) === packageName(name);
  if (!tables.some(declares)) return undefined;

  const file = posix.join(directory, "pyproject.toml");
  return `${file} declares ${name}, but the project was not installed, because ${from} takes precedence. Add the line "-e ." to ${from}, or set install.file to ${file}.`;
}
