import type { Runtime } from "#api/kinds/runtime.ts";
import type { SourceChanges } from "./compare-job.ts";
import type { CompiledRun } from "./compiled-run.ts";

/** The two runs, and the difference between their sources. */
export interface RunPair {
  readonly current: CompiledRun;
  readonly earlier: CompiledRun;
  readonly source: SourceChanges;
  /** The Runtimes of the namespace. Default: none. */
  readonly runtimes?: readonly Runtime[];
}

export interface Change {
  /** A noun for lists, such as `input region` or the path of a file. */
  readonly subject: string;
  /** Explains why the job runs. It is absent if a user has made or accepted the change. */
  readonly message?: string;
}
