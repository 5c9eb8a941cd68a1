import type { ChunkReport } from "#api/kinds/chunk.ts";
import type { RunUsage } from "#api/kinds/limits.ts";
import type { Reads } from "#api/kinds/reads.ts";
import type { Run } from "#api/kinds/run.ts";
import { keyOf } from "#api/meta.ts";
import { type Retry, retryOf } from "#api/runs/spec.ts";
import type { RunLayout } from "#files/layout.ts";
import type { Breach, ExecutionId, ExecutorHealth } from "#runtime/executor-client.ts";
import type { AgentDeps, AttemptDeps } from "../deps.ts";
import { AttemptLog } from "../logs/attempt-log.ts";
import type { SharingReview } from "../sharing/review.ts";
import type { Workspaces } from "../storage/workspaces.ts";
import type { MissingAdvice } from "../tasks/missing-name.ts";
import { layoutOf } from "./prepare.ts";

/** What an attempt needs from its agent. */
export interface AttemptEffectDeps extends AttemptDeps {
  readonly workspaces: Workspaces;
  /** Aborted when the agent stops. Nothing may happen after that. */
  readonly shutdownSignal: AbortSignal;
  /** Called after the API server has stored a status write. `basis` is the resourceVersion that the write replaced. */
  readonly onWritten: (run: Run, basis: string | undefined) => void;
  /** Whether the Pod is terminating. */
  readonly isLeaving: () => boolean;
}

/** The data of one attempt, which the runner shares with the code that performs its effects. */
export class Attempt {
  readonly log: AttemptLog;
  /** The latest known version of the Run. */
  run: Run;
  /** The executor's boot ID from before the claim. */
  bootId = "";
  number: number;
  /** Whether a failure ends the Run, regardless of its retry policy. */
  forbidsRetry = false;
  /** Replaces the Runtime's grace period after an interruption, because the Pod may have less time left. */
  graceMs: number | undefined;
  layout: RunLayout;
  /** Set when a chunk of a Batch has run to its end. It is written together with the success of the Run. */
  chunk: ChunkReport | undefined;
  /** Set when all processes have exited. It is written together with the result. */
  usage: RunUsage | undefined;
  /** The hashes of the ConfigMap values that the program got. They are lost when the agent restarts. */
  configMaps: Reads["configMaps"];
  /** The files of the source from which the program's packages were made. Undefined stands for all files. */
  packageFiles: ReadonlySet<string> | undefined;
  /** The hashes of the stored installations from which the program's packages came. */
  readonly installations = new Set<string>();
  /** How long the program had been finished when a restarted agent found it. */
  unattendedMs = 0;
  /** When the outcome was known, in milliseconds since the epoch. It is written together with the result. */
  endedAt: number | undefined;
  /** Explains which packages were left out. It is lost when the agent restarts. */
  missingCommandAdvice: MissingAdvice | undefined;
  /** Set when the program of a Run with `shared` has ended. */
  sharing: SharingReview | undefined;
  /** After an agent restart, resolves when the log masks the tokens that the program already has. */
  tokensMasked: Promise<void> | undefined;
  /** Whether an earlier agent started the attempt. */
  readonly wasResumed: boolean;
  readonly #deps: AgentDeps;

  constructor(run: Run, deps: AgentDeps) {
    this.#deps = deps;
    this.log = new AttemptLog(deps);
    this.run = run;
    this.wasResumed = run.status?.phase !== "Scheduled";
    // The claim increments the attempt number of a Scheduled Run.
    this.number = (run.status?.attempt ?? 0) + (run.status?.phase === "Scheduled" ? 1 : 0);
    this.layout = layoutOf(deps, run, Math.max(1, this.number));
  }

  /**
   * Records the response to a status write. The watch can deliver a later change of the spec before that response, and
   * does not deliver it again.
   */
  noteWrite(run: Run): void {
    if ((run.metadata.generation ?? 0) >= (this.run.metadata.generation ?? 0)) this.run = run;
  }

  /** Takes the attempt number from the Run that the claim stored. */
  markClaimed(run: Run): void {
    this.noteWrite(run);
    this.number = run.status?.attempt ?? this.number;
    this.layout = layoutOf(this.#deps, run, this.number);
  }

  get id(): ExecutionId {
    return { runUid: this.run.metadata.uid, attempt: Math.max(1, this.number) };
  }

  breachIn(health: ExecutorHealth | undefined): Breach | undefined {
    return health?.breaches?.find(({ runUid, attempt }) => runUid === this.id.runUid && attempt === this.id.attempt)
      ?.breach;
  }

  /** Identifies the attempt in the agent's log. */
  get logFields() {
    return { run: keyOf(this.run), ...this.id };
  }
}

/** Returns the retry policy that applies if the attempt fails. */
export function retryOfAttempt({ run, forbidsRetry }: Pick<Attempt, "run" | "forbidsRetry">): Retry {
  const policy = retryOf(run.spec);
  return forbidsRetry ? { ...policy, maxAttempts: 1 } : policy;
}
