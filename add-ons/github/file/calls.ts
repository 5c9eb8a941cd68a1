/** Checks a job that calls a workflow against the workflow that it calls, as GitHub does before a run starts. */
import { listOf, under } from "#workflows/compile/field-error.ts";
import { membersOf } from "#workflows/compile/written-values.ts";
import { error, type GithubJob, type GithubWorkflow, type Permissions, type Problem } from "./model.ts";

/** The permissions that a job asks for. */
export interface PermissionRequest {
  readonly job: string;
  readonly permissions: Permissions;
}

/** Returns the name under which a map declares a key. GitHub ignores the case of inputs and secrets. */
export const declaredName = (declared: unknown, name: string): string | undefined =>
  membersOf(declared).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[0];

export function callErrors(job: GithubJob, path: string, { on: { workflow_call: call } }: GithubWorkflow): Problem[] {
  if (call === undefined)
    return [
      error(under(path, "uses"), `${job.uses} cannot be called`, "Add workflow_call to the on key of that workflow."),
    ];

  const mismatches = (
    key: "with" | "secrets",
    noun: string,
    declared: Readonly<Record<string, { required?: boolean } | null>>,
  ) => [
    ...membersOf(job[key])
      .filter(([name]) => declaredName(declared, name) === undefined)
      .map(([name]) =>
        error(
          under(path, key, name),
          `${job.uses} has no ${noun} "${name}"`,
          `Available ${noun}s: ${listOf(Object.keys(declared))}.`,
        ),
      ),
    ...Object.entries(declared)
      .filter(([name, definition]) => definition?.required && declaredName(job[key], name) === undefined)
      .map(([name]) => error(under(path, key), `${job.uses} requires the ${noun} "${name}"`, `Add it to ${key}.`)),
  ];
  const wrongTypes = Object.entries(job.with ?? {}).flatMap(([name, value]) => {
    const { type = "string" } = call.inputs?.[declaredName(call.inputs, name) ?? ""] ?? {};
    const matches = type === "string" || typeof value === type || String(value).includes("${{");
    return matches
      ? []
      : [
          error(
            under(path, "with", name),
            `${JSON.stringify(value)} is not a ${type}`,
            `Specify a ${type} without quotes.`,
          ),
        ];
  });
  return [
    ...mismatches("with", "input", call.inputs ?? {}),
    ...wrongTypes,
    ...(job.secrets === "inherit" ? [] : mismatches("secrets", "secret", call.secrets ?? {})),
  ];
}

const levels = ["none", "read", "write"];

function levelOf(permissions: Permissions, scope: string): string {
  if (typeof permissions !== "string") return permissions[scope] ?? "none";
  return permissions.replace(/-all$/, "");
}

/**
 * A called workflow cannot have more permissions than its caller. If the caller specifies none, the limit is a setting
 * on GitHub.
 */
export function permissionErrors(
  allowed: Permissions | undefined,
  requests: readonly PermissionRequest[],
  path: string,
): Problem[] {
  if (allowed === undefined) return [];

  const errors = requests.flatMap(({ job, permissions }) => {
    const scopes =
      typeof permissions === "string" ? ["actions", "contents", "issues", "packages"] : Object.keys(permissions);
    // Anyone can read the contents of a public repository, and GitHub runs workflows that rely on that.
    const limitOf = (scope: string) => Math.max(levels.indexOf(levelOf(allowed, scope)), scope === "contents" ? 1 : 0);
    const scope = scopes.find((scope) => levels.indexOf(levelOf(permissions, scope)) > limitOf(scope));
    if (scope === undefined) return [];

    const message = `the called job ${job} requests ${scope}: ${levelOf(permissions, scope)}, but this job only has ${scope}: ${levelOf(allowed, scope)}`;
    return [error(under(path, "uses"), message, "Grant the permission to the calling job, as GitHub requires.")];
  });
  return errors.slice(0, 1);
}
