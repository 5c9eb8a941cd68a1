import { isFromArchive } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { workflowRuns } from "#api/resources.ts";
import { adoptedCalls } from "#api/workflows/reuse.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { createInformer, type Informer } from "#kube/informer.ts";
import { StatusError } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { maxLevels } from "#workflows/templates/uses.ts";
import { readAdoptedRuns } from "./adopted-runs.ts";
import type { UsedRuns } from "./used-runs.ts";

/** Reports whether any of the run's jobs currently has a child WorkflowRun. */
export const usesWorkflows = ({ status }: WorkflowRun): boolean =>
  Object.values(status?.jobs ?? {}).some(({ workflowRunName }) => workflowRunName !== undefined);

/** Selects the objects that a WorkflowRun created. */
export const childrenOf = ({ metadata }: WorkflowRun): string => `${labels.workflowRunUID}=${metadata.uid}`;

/**
 * Reads the current child WorkflowRuns of a run's jobs, recursively. Returns none if the caller may not list
 * WorkflowRuns.
 */
export async function readUsedRuns(
  run: WorkflowRun,
  context: Pick<ClientContext, "client" | "namespace">,
): Promise<UsedRuns> {
  const { client, namespace } = context;
  if (isFromArchive(run) && usesWorkflows(run)) {
    const { calledRuns } = await readArchivedFamily(client, run.metadata);
    return new Map(calledRuns.map((called) => [called.metadata.name, called]));
  }

  const used = new Map((await readAdoptedRuns(run, client)).map((called) => [called.metadata.name, called]));
  let parents = [run].filter(usesWorkflows);
  for (let level = 1; level < maxLevels && parents.length > 0; level++) {
    const lists = await Promise.all(
      parents.map((parent) => client.of(workflowRuns).list({ namespace, labelSelector: childrenOf(parent) })),
    ).catch((error: unknown) => {
      if (error instanceof StatusError && error.code === 403) return [];
      throw error;
    });
    const found = lists.flatMap(({ items }) => items);
    for (const child of found) used.set(child.metadata.name, child);
    parents = found.filter(usesWorkflows);
  }

  return used;
}

/** Watches the child WorkflowRuns of a run's jobs, recursively, with one watch for each run that uses Workflows. */
export class UsedRunsWatch {
  readonly #context: ClientContext;
  readonly #onChange: () => void;
  readonly #abortController = new AbortController();
  readonly #informers = new Map<string, Informer<WorkflowRun>>();
  /** Undefined until the run has adopted a call. */
  #adopted: readonly WorkflowRun[] | undefined;

  constructor(context: ClientContext, onChange: () => void) {
    this.#context = context;
    this.#onChange = onChange;
  }

  /** Checks the latest version of a run for children to watch. */
  track(run: WorkflowRun, level = 1): void {
    const { uid } = run.metadata;
    if (this.#adopted === undefined && adoptedCalls(run).length > 0) void this.#readAdopted(run);
    if (level >= maxLevels || !usesWorkflows(run) || this.#informers.has(uid) || this.#abortController.signal.aborted)
      return;

    const { client, namespace, clock, random } = this.#context;
    const options = { clock, random, logger: silentLogger, namespace, labelSelector: childrenOf(run) };
    const informer: Informer<WorkflowRun> = createInformer(client, workflowRuns, options);
    this.#informers.set(uid, informer);
    informer.onChange((_, next) => {
      if (next !== undefined) this.track(next, level + 1);

      this.#onChange();
    });
    informer.start(this.#abortController.signal);
  }

  /** Adopted calls have finished, so they need no watch. After a failure, the next change of the run reads them. */
  async #readAdopted(run: WorkflowRun): Promise<void> {
    this.#adopted = [];
    this.#adopted = await readAdoptedRuns(run, this.#context.client).catch(() => undefined);
    if (!this.#abortController.signal.aborted) this.#onChange();
  }

  runs(): UsedRuns {
    const children = [...this.#informers.values()].flatMap((informer) => [...informer.values()]);
    return new Map([...(this.#adopted ?? []), ...children].map((run) => [run.metadata.name, run]));
  }

  stop(): void {
    this.#abortController.abort();
  }
}
