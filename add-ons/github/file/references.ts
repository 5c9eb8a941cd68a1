/** The values of `uses`, and the files that krt must read for a workflow. */
import { hash8 } from "#util/hash.ts";
import { workflowName } from "#workflows/compile/written-values.ts";
import { builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { ActionDefinition, GithubWorkflow, WrittenStep } from "./model.ts";

/** Another repository, at a branch, tag or commit. */
export interface Origin {
  /** `OWNER/NAME`. */
  readonly repository: string;
  readonly ref: string;
}

export type Reference =
  /** `./path` or `$/path`. The path is relative to the root of the repository, and is empty for the root itself. */
  | { readonly kind: "local"; readonly path: string }
  | ({ readonly kind: "remote"; readonly path: string } & Origin)
  | { readonly kind: "docker"; readonly image: string };

/** Returns undefined if the value is invalid. */
export function parseReference(uses: string): Reference | undefined {
  if (uses.startsWith("docker://")) return { kind: "docker", image: uses.slice("docker://".length) };
  if (/^(\.[/\\]|\$\/)/.test(uses)) return { kind: "local", path: uses.slice(2) };

  const [, repository, path = "", ref] = /^(\.?\w[\w.-]*\/[\w.-]+)(?:\/([^@]*))?@([^@\s]+)$/.exec(uses) ?? [];
  return repository === undefined || ref === undefined ? undefined : { kind: "remote", repository, path, ref };
}

const inRepository = (uses: string, { repository, ref }: Origin): string =>
  `${`${repository}/${uses.slice(2)}`.replace(/\/$/, "")}@${ref}`;

/** Returns the full name of a called workflow. Both `./` and `$/` refer to the repository of the calling file. */
export const resolveWorkflow = (uses: string, origin?: Origin): string =>
  parseReference(uses)?.kind !== "local" ? uses : origin ? inRepository(uses, origin) : `./${uses.slice(2)}`;

/**
 * Returns the full name of an action. `$/` refers to the repository of the file, but `./` refers to the job's
 * workspace.
 */
export const resolveAction = (uses: string, origin?: Origin): string =>
  uses.startsWith("$/") ? resolveWorkflow(uses, origin) : uses;

/** Returns the repository that `$/` refers to inside an action or a workflow with this full name. */
export function originOf(uses: string): Origin | undefined {
  const reference = parseReference(uses);
  return reference?.kind === "remote" ? { repository: reference.repository, ref: reference.ref } : undefined;
}

/** Returns the full names of the workflows that a workflow calls. */
export const calledWorkflows = ({ jobs }: GithubWorkflow, origin?: Origin): string[] => [
  ...new Set(Object.values(jobs).flatMap(({ uses }) => (uses === undefined ? [] : resolveWorkflow(uses, origin)))),
];

/** Returns the full names of the actions whose `action.yml` must be read. This excludes built-in actions and images. */
export function usedActions(file: GithubWorkflow | ActionDefinition, origin?: Origin): string[] {
  const usedIn = ({ uses, parallel = [] }: WrittenStep): string[] => [
    ...(uses ? [uses] : []),
    ...parallel.flatMap(usedIn),
  ];
  const steps = "jobs" in file ? Object.values(file.jobs).flatMap((job) => job.steps ?? []) : file.steps;
  const names = new Set(steps.flatMap(usedIn).map((uses) => resolveAction(uses, origin)));
  return [...names].filter((uses) => !builtinInfo(uses) && !uses.startsWith("docker://"));
}

/** Returns the name of the Workflow for a file. The name of a file from another repository depends on its full name. */
export const storedName = (path: string, origin?: Origin): string =>
  origin === undefined
    ? workflowName(path)
    : `${workflowName(path)}-${hash8(`${origin.repository.toLowerCase()}/${path}@${origin.ref}`)}`;
