import { isMap, type Map_, membersOf } from "./model.ts";

/** Whether a shell takes it as the name of a variable; `cache-name` serves expressions only. */
export const isVariable = (name: string): boolean => /^[A-Za-z_]\w*$/.test(name);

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
