/** A GitHub workflow file that has passed validation. Keys and expressions are as the author wrote them. */

import type { JobForm, WorkflowForm } from "#workflows/plain/github-forms.ts";
import type { GithubStep, Mapping, RunDefaults, Scalar } from "#workflows/step-runner/protocol.ts";

/** Both numbers start at 1. */
export interface Position {
  readonly line: number;
  readonly column: number;
}

/** A problem in a workflow file. An error prevents the workflow from running, and a warning does not. */
export interface Problem {
  /** The field in the file, such as `jobs.build.steps[0].uses`. Empty for the file as a whole. */
  readonly path: string;
  readonly message: string;
  readonly advice: string;
  readonly severity: "error" | "warning";
}

export type Finding = Problem & Position;

export const error = (path: string, message: string, advice: string): Problem => ({
  path,
  message,
  advice,
  severity: "error",
});
export const warning = (path: string, message: string, advice: string): Problem => ({
  path,
  message,
  advice,
  severity: "warning",
});

export type Permissions = string | Readonly<Record<string, string>>;

export interface InputDefinition {
  readonly type?: "string" | "boolean" | "number" | "choice" | "environment";
  readonly description?: Scalar;
  readonly required?: boolean;
  readonly default?: Scalar;
  readonly options?: readonly Scalar[];
}

/** The configuration of each event. An event without configuration has an empty map. */
export interface Triggers {
  readonly workflow_dispatch?: { readonly inputs?: Readonly<Record<string, InputDefinition | null>> | null };
  readonly workflow_call?: {
    readonly inputs?: Readonly<Record<string, InputDefinition>> | null;
    readonly secrets?: Readonly<Record<string, { readonly required?: boolean } | null>> | null;
    readonly outputs?: Readonly<Record<string, { readonly value: Scalar; readonly description?: Scalar }>> | null;
  };
  readonly schedule?: readonly { readonly cron: string; readonly timezone?: string }[];
  readonly [event: string]: unknown;
}

/** A step, including the keys with which GitHub runs steps in parallel. */
export interface WrittenStep extends GithubStep {
  readonly background?: boolean;
  readonly parallel?: readonly WrittenStep[];
  readonly wait?: string | readonly string[];
  readonly "wait-all"?: boolean | null;
  readonly cancel?: string;
}

export interface GithubJob extends Omit<JobForm, "id" | "matrixKeys"> {
  readonly name?: Scalar;
  readonly needs?: string | readonly string[];
  readonly if?: Scalar;
  readonly permissions?: Permissions;
  readonly snapshot?: unknown;
  readonly "cancel-timeout-minutes"?: Scalar;
  readonly steps?: readonly WrittenStep[];
  readonly uses?: string;
}

export interface GithubWorkflow {
  readonly name?: Scalar;
  readonly "run-name"?: string;
  /** In the order of the file. */
  readonly on: Triggers;
  readonly permissions?: Permissions;
  readonly env?: Mapping;
  readonly defaults?: { readonly run?: RunDefaults };
  readonly concurrency?: NonNullable<WorkflowForm["concurrency"]>;
  readonly jobs: Readonly<Record<string, GithubJob>>;
}

/** What the linter needs to know about an `action.yml`. */
export interface ActionDefinition {
  readonly using: string;
  readonly hasPre: boolean;
  readonly hasPost: boolean;
  /** The steps of a composite action. */
  readonly steps: readonly GithubStep[];
  /** The parsed YAML. An action that consists of a Dockerfile has none. */
  readonly document?: unknown;
}
