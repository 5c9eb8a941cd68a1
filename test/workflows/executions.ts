import { requestIn } from "#add-ons/github/runner/launch.ts";
import { initialInputOf } from "#api/artifacts/initial-input.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { Run } from "#api/kinds/run.ts";
import { runUidOf } from "#stores/location.ts";
import { describeExecution, describePackages, type FoundFiles } from "./facts.ts";

/** Collects the executions that really happened. */
export class ExecutionLog {
  /** The output `saw` of each Run, by UID. */
  readonly #saw = new Map<string | undefined, string>();
  readonly #executions: string[] = [];

  addScript({ metadata, spec }: Run, saw: string, found?: FoundFiles): void {
    this.#saw.set(metadata.uid, saw);
    const downloads = (spec.artifactInputs ?? [])
      .filter(({ initial }) => !initial)
      .map(({ path, ref }) => `${path}=${this.#saw.get(runUidOf(ref))}`);
    if (spec.install) downloads.push(describePackages(spec.install));

    this.#executions.push(describeExecution(saw, downloads, found));
  }

  addBuiltIn({ spec }: Run): void {
    const { task } = requestIn(spec.source?.inline ?? "");
    if ("key" in task) this.#executions.push(task.phase === "post" ? `post-${task.key}` : task.key);
  }

  addBatch({ spec }: Batch): void {
    const saw = spec.env?.find(({ name }) => name === "SAW")?.value ?? "";
    const downloads = initialInputOf(spec) ? ["source"] : [];
    if (spec.install) downloads.push(describePackages(spec.install));

    this.#executions.push(describeExecution(saw, downloads));
  }

  /** Returns the executions since the previous call. */
  take(): string[] {
    return this.#executions.splice(0);
  }
}
