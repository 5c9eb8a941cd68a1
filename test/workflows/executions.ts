import type { Batch } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import { runUidOf } from "#stores/location.ts";
import { describeExecution } from "./facts.ts";

/** Collects the executions that really happened. */
export class ExecutionLog {
  /** The output `saw` of each Run, by UID. */
  readonly #saw = new Map<string | undefined, string>();
  readonly #executions: string[] = [];

  addScript({ metadata, spec }: Run, saw: string): void {
    this.#saw.set(metadata.uid, saw);
    const downloads = (spec.artifactInputs ?? []).map(({ path, ref }) => `${path}=${this.#saw.get(runUidOf(ref))}`);
    this.#executions.push(describeExecution(saw, downloads));
  }

  addBatch({ spec }: Batch): void {
    this.#executions.push(spec.env?.find(({ name }) => name === "SAW")?.value ?? "");
  }

  /** Returns the executions since the previous call. */
  take(): string[] {
    return this.#executions.splice(0);
  }
}
