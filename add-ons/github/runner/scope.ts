/** The contexts of a step's expressions, and the environment variables that GitHub derives from them. */
import type { JsonObject, StepRequest } from "#workflows/step-runner/protocol.ts";
import type { JobDirectories } from "./built-in.ts";
import { type JobState, recordsIn } from "./job-state.ts";
import { mapValues, memberOf, stringOf, type Text } from "./text.ts";
import { evaluateMapping, type TracingScope } from "./trace.ts";

/** What is known about the job when a step starts. */
export interface JobFacts {
  readonly request: StepRequest;
  readonly state: JobState;
  readonly directories: JobDirectories;
  readonly secrets: Readonly<Record<string, string>>;
  /** The `runner` context. */
  readonly runner: Readonly<Record<string, string>>;
  hashFiles(patterns: readonly string[]): string;
}

/** Where the files of an action are. */
export interface ActionLocation {
  readonly directory: string;
  /** The root of the action's repository. It is not set for an action in the workspace. */
  readonly root?: string;
  readonly repository?: string;
  readonly ref?: string;
}

/** The composite action that a step belongs to. */
export interface Composite {
  /** The path of the step that uses the action. */
  readonly path: string;
  readonly location: ActionLocation;
  readonly inputs: Readonly<Record<string, Text>>;
  /** The `env` of the steps that use this action and the actions around it. */
  readonly env: Readonly<Record<string, Text>>;
  /**
   * Whether one of the action's steps has failed. It is not set in pre and post steps, whose conditions refer to the
   * job.
   */
  readonly hasFailed?: boolean;
  /** Whether the action was cancelled while it ran, and is now running its remaining steps. */
  readonly isCancelled?: boolean;
}

/** The position of an expression within the job. */
export interface StepPosition {
  readonly composite?: Composite | undefined;
  /** The step's own `env`. */
  readonly env?: Readonly<Record<string, Text>>;
  /** The members of the `github` context that describe the step, such as `action`. */
  readonly github?: Readonly<Record<string, string>>;
}

export interface StepScope extends TracingScope {
  readonly env: Readonly<Record<string, Text>>;
  readonly github: JsonObject;
}

/** The members of `github` that the runner sets, and that a script can therefore use in a command. */
const ownGithubMembers = ["workspace", "action_path", "event_path", "env", "output", "path", "state", "step_summary"];

/** The members of `github` that GitHub does not export as variables. */
const unexported = ["token", "action_status", "secret_source"];

export function scopeOf(job: JobFacts, position: StepPosition = {}): StepScope {
  // The job's env does not depend on the step, so it is evaluated without the step's position.
  const jobEnv: Record<string, Text> = {};
  for (const layer of job.request.env) Object.assign(jobEnv, evaluateMapping(layer, "env", scopeWith(job, {}, jobEnv)));
  return scopeWith(job, position, { ...jobEnv, ...job.state.env, ...position.composite?.env, ...position.env });
}

function scopeWith(job: JobFacts, position: StepPosition, env: Readonly<Record<string, Text>>): StepScope {
  const { request, state, directories, secrets } = job;
  const { composite } = position;
  const github = {
    ...request.contexts.github,
    token: secrets.GITHUB_TOKEN ?? "",
    workspace: directories.workspace,
    event_path: eventPath(directories),
    ...(composite && { action_path: composite.location.directory, ...repositoryMembers(composite.location) }),
    ...(composite?.hasFailed !== undefined && { action_status: composite.hasFailed ? "failure" : "success" }),
    ...(composite?.isCancelled && { action_status: "cancelled" }),
    ...position.github,
  };
  const records = recordsIn(state, composite?.path).filter(
    ({ id, outcome }) => id !== undefined && outcome !== undefined,
  );
  const outputs = Object.fromEntries(records.map((record) => [record.id, record.outputs])) as Record<
    string,
    Record<string, Text>
  >;
  const results: Record<string, object> = {
    ...Object.fromEntries(records.map(({ id, outcome, conclusion }) => [id, { outcome, conclusion }])),
    // The controller also knows about steps that it skipped, and about steps that were killed.
    ...(composite === undefined && request.steps),
  };
  const steps = mapValues(results, (result, id) => ({
    outputs: mapValues(memberOf(outputs, id) ?? {}, stringOf),
    ...result,
  }));
  const cancelled = request.jobStatus === "cancelled";
  const failure = composite?.hasFailed ?? request.jobStatus === "failure";
  return {
    env,
    github,
    contexts: {
      ...request.contexts,
      ...(composite && { inputs: mapValues(composite.inputs, stringOf) }),
      github,
      env: mapValues(env, stringOf),
      steps,
      job: {
        ...request.contexts.job,
        status: request.jobStatus,
        check_run_id: checkRunId(request),
        services: state.services,
      },
      runner: job.runner,
      secrets,
    },
    progress: composite?.isCancelled
      ? { success: false, failure: request.jobStatus === "failure", cancelled: true }
      : { success: !failure && (!cancelled || composite?.hasFailed !== undefined), failure, cancelled },
    hashFiles: job.hashFiles,
    originOf([context, name, ...rest]) {
      const isListed = (names: readonly string[], members: object | null) =>
        (name === undefined ? Object.keys(members ?? {}) : [name]).every((member) =>
          names.some((listed) => listed.toLowerCase() === member.toLowerCase()),
        );
      const textIn = (texts: Readonly<Record<string, Text>>, key: string | undefined) =>
        key === undefined ? false : (memberOf(texts, key) ?? false);
      switch (context) {
        case "env":
          return textIn(env, name);
        case "inputs":
          return composite ? textIn(composite.inputs, name) : isListed(request.literal.inputs, request.contexts.inputs);
        case "matrix":
          return isListed(request.literal.matrix, request.contexts.matrix);
        case "steps":
          return rest[0]?.toLowerCase() === "outputs"
            ? textIn(memberOf(outputs, name ?? "") ?? {}, rest[1])
            : rest.length === 1;
        case "github":
          return isListed(ownGithubMembers, github);
        default:
          return context === "runner" || context === "strategy" || (context === "job" && name === "status");
      }
    },
  };
}

/** There is no check run, so this is a number that stays the same within a job and usually differs between jobs. */
function checkRunId({ contexts: { github, strategy } }: StepRequest): number {
  const job = JSON.stringify([github.run_id, github.run_attempt, github.job, strategy["job-index"]]);
  return [...job].reduce((hash, char) => (hash * 31 + char.charCodeAt(0)) % 2 ** 40, 7) + 1;
}

export const eventPath = ({ job }: JobDirectories): string => `${job}/event.json`;

export const repositoryMembers = ({ repository = "", ref = "" }: Omit<ActionLocation, "directory">) => ({
  action_repository: repository,
  action_ref: ref,
});

/** Returns `GITHUB_SHA`, `RUNNER_OS` and the other default variables. As on GitHub, the token is not among them. */
export function defaultVariables({ github }: StepScope, runner: JobFacts["runner"]): Record<string, string> {
  const variables = (prefix: string, context: JsonObject) =>
    Object.entries(context)
      .filter(([name, value]) => typeof value !== "object" && !unexported.includes(name))
      .map(([name, value]) => [`${prefix}_${name.toUpperCase()}`, String(value)]);
  return Object.fromEntries([...variables("GITHUB", github), ...variables("RUNNER", runner)]);
}
