/** Where the value of `${{ env.NAME }}` comes from. */
import { variableName } from "#api/environment.ts";
import { isBuiltIn } from "./actions.ts";
import { isMap, type Map_, membersOf } from "./model.ts";

/** Whether a shell takes it as the name of a variable; `cache-name` serves expressions only. */
export const isVariable = (name: string): boolean => variableName.test(name);

/**
 * A workflow with the values of `${{ env.NAME }}` written in where no variable can bring them: under a name that is none, and in names of
 * artifacts, which have to be known before any job runs.
 */
export const withInlinedEnv = (workflow: Map_): Map_ => inline(workflow, {}, false) as Map_;

function inline(value: unknown, outer: Map_, isArtifact: boolean): unknown {
  if (typeof value === "string") {
    const text = value.replace(/\$\{\{\s*env\.([\w-]+)\s*\}\}/g, (whole, name: string) =>
      Object.hasOwn(outer, name) && (isArtifact || !isVariable(name)) ? String(outer[name] ?? "") : whole,
    );
    return isArtifact ? text.replace(/\$\{\{\s*runner\.os\s*\}\}/g, "Linux") : text;
  }
  if (Array.isArray(value)) return value.map((item) => inline(item, outer, false));
  if (!isMap(value)) return value;
  const own = inline(value.env, outer, false);
  const env = { ...outer, ...(isMap(own) && own) };
  const namesOne = (key: string) =>
    isArtifact
      ? /^(name|pattern)$/.test(key)
      : key === "with" && /^actions\/(up|down)load-artifact/.test(String(value.uses));
  return Object.fromEntries(
    membersOf(value).map(([key, member]) => [key, key === "env" ? own : inline(member, env, namesOne(key))]),
  );
}

/** Variables of a workflow and its job with the path of the workspace in them, which is known when the job has begun. */
export const placedIn = (...all: readonly unknown[]): string[] =>
  all
    .filter(isMap)
    .flatMap(({ env }) => membersOf(env))
    .flatMap(([name, value]) => (isVariable(name) && /\$\{\{\s*github\.workspace/.test(String(value)) ? [name] : []));

/** Variables that keep the value of the file: no step writes them to $GITHUB_ENV, or they hold a secret, which no step could look up as an output. */
export function fixedIn(all: readonly Map_[], steps: readonly Map_[]): string[] {
  const placed = placedIn(...all);
  return all
    .flatMap(({ env }) => membersOf(env))
    .filter(
      ([name, value]) =>
        /\$\{\{\s*secrets\./.test(String(value)) ||
        !(placed.includes(name) || steps.some((step) => mayWrite(step, name))),
    )
    .map(([name]) => name);
}

/** Whether a step may give a variable another value for those after it; an action that is not built in may do anything. */
function mayWrite({ run, uses }: Map_, name: string): boolean {
  if (typeof run === "string") return run.includes("GITHUB_ENV") && run.includes(name);
  return typeof uses === "string" && !isBuiltIn(uses);
}
