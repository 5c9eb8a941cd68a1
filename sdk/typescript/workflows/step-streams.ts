import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { runs } from "#api/resources.ts";
import type { ClientContext } from "#sdk/context.ts";
import { sleep } from "#system/ports.ts";
import { readFamily } from "./family.ts";
import { type Family, type StepRun, stepRuns } from "./step-runs.ts";
import type { UsedRuns } from "./used-runs.ts";

/** Each watch costs a new TLS connection, so one for every step of a wide matrix would overload the API server. */
const maxWatches = 8;

/** A step that ends within this time needs no watch, because the status then reports the next step. */
const shortStepMs = 200;

/** A key that sequential steps share: the steps of a job, or of one job in the Workflow that it uses. */
const chainOf = ({ job, path }: StepRun): string => [job, ...path.slice(1, -1)].join("/");

/**
 * Shows the output of the steps of a running WorkflowRun. Each Run is shown once, and each job's output is in
 * chronological order.
 */
export class StepStreams {
  readonly #show: (step: StepRun) => Promise<void>;
  /** Keyed by Run name. */
  readonly #streams = new Map<string, Promise<void>>();
  /** Output that is shown before each job's current attempt. */
  readonly #before = new Map<string, Promise<void>>();
  /** For each chain, the Run that has yet to be created and the most recently opened log. */
  readonly #awaited = new Map<string, { readonly step: StepRun; readonly watching: AbortController }>();
  readonly #last = new Map<string, Promise<void>>();
  /** For each job, the highest attempt whose output has been shown or queued. */
  readonly #attempts = new Map<string, number>();
  readonly #context: ClientContext;

  constructor(show: (step: StepRun) => Promise<void>, context: ClientContext) {
    this.#show = show;
    this.#context = context;
  }

  /** Shows the output of earlier attempts, in order for each job. Resolves when all of it is shown. */
  async earlier(steps: readonly StepRun[]): Promise<void> {
    // The steps of each job are ordered by attempt.
    const lastAttempts = new Map(steps.map(({ job, attempt }) => [job, attempt]));
    for (const step of steps) {
      // A job that a continued call has kept is current in the called run, but it ran in an earlier attempt.
      const isEarlier = step.earlier || step.attempt !== lastAttempts.get(step.job);
      if (!isEarlier || this.#streams.has(step.runName)) continue;

      const next = this.#after(step);
      this.#before.set(step.job, next);
      this.#noteAttempt(step.job, step.attempt);
      this.#streams.set(step.runName, next);
    }

    await Promise.all(this.#before.values());
  }

  /** Opens the logs of the steps that have started since the last call. */
  current(run: WorkflowRun, used: UsedRuns, attempt?: number): void {
    let family: Promise<Family> | undefined;
    const sharedFamily = () => (family ??= readFamily(run, this.#context));
    for (const step of stepRuns(run, { runs: [], workflowRuns: [...used.values()] }).steps) {
      if (step.earlier || this.#streams.has(step.runName)) continue;
      if (attempt !== undefined && step.attempt !== attempt) continue;

      const awaited = this.#awaited.get(chainOf(step))?.step;
      // The Run started and finished before its watch reported it.
      if (awaited !== undefined && awaited.runName !== step.runName) this.#open(awaited);

      const isAfterGap = step.attempt > (this.#attempts.get(step.job) ?? 0) + 1;
      if (isAfterGap && attempt === undefined) this.#showMissedAttempts(run, step, sharedFamily);
      // An open log holds a connection, and most jobs of a wide matrix are queued.
      if (step.queued) continue;
      if (!step.unconfirmed) this.#open(step);
      // Without a watch, or if the watch fails or is forbidden, the status reports the Run a second later.
      else if (awaited?.runName !== step.runName && this.#awaited.size < maxWatches)
        this.#openWhenCreated(step).catch(() => {});
    }
  }

  /** Stops waiting for further Runs. */
  stop(): void {
    for (const { watching } of this.#awaited.values()) watching.abort();
  }

  /** Resolves when everything that was printed has been shown. */
  async ended(): Promise<void> {
    await Promise.all(this.#streams.values());
  }

  /** Queues the attempts of a job that started and finished between two observations, ahead of its current attempt. */
  #showMissedAttempts(run: WorkflowRun, { job, attempt }: StepRun, family: () => Promise<Family>): void {
    this.#noteAttempt(job, attempt - 1);
    const next = Promise.all([this.#before.get(job), this.#last.get(job)]).then(async () => {
      for (const step of stepRuns(run, await family()).steps) {
        if (step.job !== job || !step.earlier || this.#streams.has(step.runName)) continue;

        const stream = this.#show(step);
        this.#streams.set(step.runName, stream);
        await stream;
      }
    });
    // A failed log is reported by `ended`, and a failed list is repeated when the run ends.
    this.#before.set(
      job,
      next.catch(() => {}),
    );
  }

  #noteAttempt(job: string, attempt: number): void {
    this.#attempts.set(job, Math.max(attempt, this.#attempts.get(job) ?? 0));
  }

  async #openWhenCreated(step: StepRun): Promise<void> {
    const { client, clock, namespace } = this.#context;
    const watching = new AbortController();
    this.#awaited.set(chainOf(step), { step, watching });
    if (this.#last.has(chainOf(step))) await sleep(clock, shortStepMs, watching.signal);
    if (watching.signal.aborted) return;

    const options = {
      namespace,
      fieldSelector: `metadata.name=${step.runName}`,
      resourceVersion: "0",
      signal: watching.signal,
    };
    for await (const { type } of await client.of(runs).watch(options)) if (type === "ADDED") return this.#open(step);
  }

  #open(step: StepRun): void {
    if (this.#streams.has(step.runName)) return;

    const chain = chainOf(step);
    this.#awaited.get(chain)?.watching.abort();
    this.#awaited.delete(chain);
    this.#noteAttempt(step.job, step.attempt);
    const before = this.#before.get(step.job);
    const next =
      this.#last
        .get(chain)
        ?.then(() => before)
        .then(() => this.#show(step)) ?? this.#after(step);
    this.#last.set(chain, next);
    this.#streams.set(step.runName, next);
  }

  #after(step: StepRun): Promise<void> {
    const before = this.#before.get(step.job);
    return before === undefined ? this.#show(step) : before.then(() => this.#show(step));
  }
}
