/**
 * The messages between the controller and the step runner, which executes a built-in action, a service or a GitHub step
 * in the Pod.
 */

export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
export interface JsonObject {
  readonly [key: string]: Json;
}

/** A scalar as it is written in the workflow file. A string can contain `${{ }}` expressions. */
export type Scalar = null | boolean | number | string;

/** A mapping as it is written in the workflow file, or one expression that evaluates to a mapping. */
export type Mapping = Readonly<Record<string, Scalar>> | string;

/** A step as it is written in the workflow file. Exactly one of `run` and `uses` is set. */
export interface GithubStep {
  readonly id?: string;
  readonly name?: Scalar;
  readonly if?: Scalar;
  readonly env?: Mapping;
  readonly "continue-on-error"?: Scalar;
  readonly "timeout-minutes"?: Scalar;
  readonly run?: Scalar;
  readonly shell?: string;
  readonly "working-directory"?: string;
  readonly uses?: string;
  readonly with?: Mapping;
}

/** The `defaults.run` of a workflow or a job. */
export interface RunDefaults {
  readonly shell?: string;
  readonly "working-directory"?: string;
}

/** Where the value of `secrets.NAME` comes from. The controller never sees the value. */
export type SecretSource =
  /** An environment variable of the Run. The variable is not set if the secret does not exist. */
  | {
      readonly variable: string;
      /** The value comes from a ConfigMap, so outputs may contain it. */
      readonly isPublic?: true;
    }
  /**
   * An entry in the `secrets` of a calling job, with the contexts and secrets of the caller that the entry refers to.
   */
  | { readonly template: string; readonly contexts: JsonObject; readonly secrets: SecretSources };

/** The keys are in upper case. `github.token` is the secret `GITHUB_TOKEN`. */
export type SecretSources = Readonly<Record<string, SecretSource>>;

export type StepOutcome = "success" | "failure" | "cancelled" | "skipped";

/** What the runner has to do. `key` is the name of the main step in the job's status, and is unique within the job. */
export type StepTask =
  /**
   * Prepares the job's directories and starts its services. This is always the first Run of a job. If `github.sha` is
   * empty, the outputs `ref` and `commit` report the latest commit of `github.ref`.
   */
  | {
      readonly phase: "setup";
      readonly services?: Json;
      /** The services already run as containers of the Pod. */
      readonly inPod?: true;
    }
  /**
   * `main` first runs any `pre` script that has not run yet. `post` runs the post scripts that the main step
   * registered, in reverse order.
   */
  | { readonly phase: "pre" | "main" | "post"; readonly key: string; readonly step: GithubStep }
  /** Runs any post scripts that are still registered, and then evaluates the job's outputs. */
  | { readonly phase: "complete"; readonly outputs: Readonly<Record<string, Scalar>> };

/** An artifact of the workflow run that the step can download. */
export interface AvailableArtifact {
  /** The name under which the artifact is stored. */
  readonly name: string;
  /**
   * Where the agent has put the artifact, relative to the workspace. Not set if the step reached the limit on
   * artifacts.
   */
  readonly path?: string;
}

/** Everything that the runner needs for one step. Nothing in it has been evaluated, except `contexts`. */
export interface StepRequest {
  readonly version: 1;
  readonly task: StepTask;
  /**
   * The step that was cancelled just before. If it was running a composite action, the action's cleanup steps run
   * before `task`.
   */
  readonly interrupted?: { readonly key: string; readonly step: GithubStep };
  /**
   * The runner adds `env`, `steps`, `runner`, `secrets`, and the members of `github` and `job` that only the Pod knows.
   */
  readonly contexts: {
    readonly github: JsonObject;
    readonly inputs: JsonObject;
    readonly vars: JsonObject;
    readonly needs: JsonObject;
    readonly matrix: JsonObject | null;
    readonly strategy: JsonObject;
    readonly job?: JsonObject;
  };
  /**
   * The members of `matrix` and `inputs` whose values are written in a workflow file. All other members come from
   * outside.
   */
  readonly literal: { readonly matrix: readonly string[]; readonly inputs: readonly string[] };
  /**
   * The `env` of the workflow, of the job's container and of the job, in that order. Later entries override earlier
   * entries.
   */
  readonly env: readonly Mapping[];
  /** The job's defaults, merged over the workflow's defaults. */
  readonly defaults: RunDefaults;
  /** The value of `job.status`, which also determines the status functions. */
  readonly jobStatus: "success" | "failure" | "cancelled";
  /** The results of the earlier steps that have an `id`. The runner keeps their outputs. */
  readonly steps: Readonly<Record<string, { readonly outcome: StepOutcome; readonly conclusion: StepOutcome }>>;
  /**
   * Only the secrets that the task, `interrupted`, `env` or `defaults` refer to, and the token if an action can read
   * it.
   */
  readonly secrets: SecretSources;
  /**
   * The repository and ref of the workflow file, if it is in another repository. `uses: $/path` is relative to them.
   */
  readonly origin?: { readonly repository: string; readonly ref: string };
  /** The job's `runs-on` labels. */
  readonly labels: readonly string[];
  /**
   * The step belongs to a kruntimes workflow, in which the other steps are plain scripts that share files through the
   * agent.
   */
  readonly native?: boolean;
  /** When the top-level run was created. Only set in a kruntimes workflow. */
  readonly runCreationTime?: string | undefined;
  /** Only set for a step that can download artifacts. */
  readonly artifacts?: readonly AvailableArtifact[];
}

/**
 * The output of the Run in which the runner returns a {@link StepResult} as JSON. All other outputs belong to the step.
 */
export const resultOutput = "krt-result";

/** What the runner reports in addition to its exit code. The runner can omit an empty result. */
export interface StepResult {
  /** The step's `if` was false, or there was no pre or post script to run. The exit code is 0. */
  readonly skipped?: boolean;
  /** The step failed, and its `continue-on-error` is true. The exit code is not 0. */
  readonly continued?: boolean;
  /** Why the step failed, if the exit code does not explain it. */
  readonly error?: string;
  /** Differences from GitHub that the final summary must show, such as a substituted toolchain. */
  readonly warnings?: readonly string[];
  /** The IDs of the Run's artifacts that were uploaded without `overwrite`. Names could exceed the size of an output. */
  readonly newArtifacts?: readonly string[];
}

/** The limits on a {@link StepResult}. The controller truncates anything beyond them. */
export const resultLimits = { warnings: 8, textLength: 512, newArtifacts: 64 } as const;
