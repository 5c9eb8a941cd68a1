import type { RunInstall } from "#api/kinds/run-inputs.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import type { ProgramEnvironment } from "#runtime/references/environment.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import type { MissingAdvice } from "../tasks/missing-name.ts";
import type { ProjectSource } from "./source.ts";

/** An attempt of a task or a function that needs the packages of its project. */
export interface InstallContext extends AttemptEffectDeps {
  readonly attempt: Attempt;
  /** For a function, these settings come from its own fields. */
  readonly install: RunInstall;
  /** A function gets no development packages, and its folder is not built as a package. */
  readonly isFunction: boolean;
  /** The values of `install.env`. */
  readonly variables: ProgramEnvironment;
  readonly source: ProjectSource;
  /** The program's own copy of the source. */
  readonly directory: string;
  /** The request of the Run's program. */
  readonly base: ExecuteRequest;
  /** Writes a line to the Run's log. */
  note(line: string): Promise<void>;
  /** Reports that the Run waits for its packages, which stops the clock of its timeout. Only the first call counts. */
  announce(): Promise<void>;
  readonly signal: AbortSignal;
}

/** How a program finds its packages. */
export interface Provided {
  /** The directories with commands. */
  readonly path: readonly string[];
  /** The shared installations that the program reads. */
  readonly readOnlyPaths: readonly string[];
  /** The installations that the program can also change. */
  readonly writablePaths?: readonly string[];
  /** The size of the program's copy of the packages, if it does not count toward the program's disk limit. */
  readonly exemptBytes?: number;
  /** Variables that the user's variables override. */
  readonly env?: Readonly<Record<string, string>>;
  readonly platformEnv?: Readonly<Record<string, string>>;
  /** What to tell the user if the program does not find a command. */
  readonly missingCommandAdvice?: MissingAdvice | undefined;
}

/** Leaves a copy of packages out of the request's disk limit. */
export const withExemption = (request: ExecuteRequest, exemptBytes = 0): ExecuteRequest =>
  request.limits && exemptBytes > 0 ? { ...request, limits: { ...request.limits, exemptBytes } } : request;

/** Changes a request so that its program finds the packages. */
export const withPackages = (request: ExecuteRequest, provided: Provided): ExecuteRequest => ({
  ...withExemption(request, provided.exemptBytes),
  // Directories that earlier Runs have added come first, such as another virtual environment.
  pathPrefix: [request.pathPrefix, ...provided.path].filter(Boolean).join(":"),
  readOnlyPaths: provided.readOnlyPaths,
  allowedPaths: [...(request.allowedPaths ?? []), ...(provided.writablePaths ?? [])],
  env: { ...provided.env, ...request.env },
  platformEnv: { ...request.platformEnv, ...provided.platformEnv },
});
