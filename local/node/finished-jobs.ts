/**
 * Bounds the disk space of the workspaces that finished jobs leave for inspection. On Kubernetes, the size of each
 * Pod's volume does that. Local volumes have no size, so the node writes the disk reports instead of the agents. See
 * `api/workspaces/eviction.ts` for the protocol.
 */
import { publish } from "#agent-link/agent-lease.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { annotations, labels } from "#api/labels.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { podVolumes } from "#api/runtimes/pod-layout.ts";
import { type DiskReport, evictionThresholdOf, maxEvictions } from "#api/workspaces/eviction.ts";
import { workspaceLayout } from "#files/layout.ts";
import { pods } from "#kube/builtin.ts";
import type { KubeDeps } from "#kube/resource.ts";
import { diskUsage } from "#runtime/executor/usage/disk-reader.ts";
import { sleep } from "#system/ports.ts";
import { parseTime } from "#util/time.ts";
import type { NodeLayout } from "./layout.ts";

const defaultBudgetBytes = 4 * 2 ** 30;
const intervalMs = 30_000;

const hasFailed = (workspace: PersistentWorkspace): boolean => evictionThresholdOf(workspace) === "NearlyFull";
const lastUseOf = ({ status }: PersistentWorkspace): number => parseTime(status?.lastUsedTime) ?? 0;

const isUnused = (workspace: PersistentWorkspace): boolean =>
  evictionThresholdOf(workspace) !== undefined && workspace.status?.phase === "Bound" && !workspace.status.activeRuns;

const mostValuableFirst = (a: PersistentWorkspace, b: PersistentWorkspace): number =>
  Number(hasFailed(b)) - Number(hasFailed(a)) || lastUseOf(b) - lastUseOf(a);

/** The files can change only when a Run uses the workspace. */
const versionOf = ({ metadata, status }: PersistentWorkspace): string => `${metadata.uid}/${status?.lastUsedTime}`;

export class FinishedJobs {
  readonly #deps: KubeDeps & { readonly layout: NodeLayout };
  readonly #budgetBytes: number;
  /** By {@link versionOf}. */
  #sizes = new Map<string, number>();
  /** Whether a report may request an eviction, including the reports of an earlier process. */
  #hasRequests = true;

  constructor(deps: KubeDeps & { readonly layout: NodeLayout }, budgetBytes = defaultBudgetBytes) {
    this.#deps = deps;
    this.#budgetBytes = budgetBytes;
  }

  /** Resolves when the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    for (;;) {
      await sleep(clock, intervalMs, signal);
      if (signal.aborted) return;

      await this.trim(signal).catch((error: unknown) => {
        if (!signal.aborted) logger.warn("could not trim the workspaces of finished jobs; retrying", { error });
      });
    }
  }

  /** Requests the eviction of the workspaces that exceed the budget. */
  async trim(signal: AbortSignal): Promise<void> {
    const { client } = this.#deps;
    const byPod = Map.groupBy(await this.#findSurplus(signal), ({ status }) => status?.boundPodUID);
    // An earlier request must not remain, because a Retry may have taken its workspace back.
    for (const { metadata } of (await client.of(pods).list({ labelSelector: labels.runtime, signal })).items) {
      const { namespace = "", name, uid } = metadata;
      const evict = (byPod.get(uid) ?? []).slice(0, maxEvictions).map((workspace) => workspace.metadata.uid);
      if (evict.length === 0 && !this.#hasRequests) continue;

      await publish(
        client,
        { namespace, name, uid },
        {
          annotation: annotations.diskReport,
          value: { pressure: false, evict } satisfies DiskReport,
          labels: { [labels.runtime]: metadata.labels?.[labels.runtime] ?? "" },
        },
      );
    }

    this.#hasRequests = byPod.size > 0;
  }

  async #findSurplus(signal: AbortSignal): Promise<PersistentWorkspace[]> {
    const { items } = await this.#deps.client.of(persistentWorkspaces).list({ signal });
    const sizes = new Map<string, number>();
    const surplus: PersistentWorkspace[] = [];
    let leftBytes = this.#budgetBytes;
    for (const [index, workspace] of items.filter(isUnused).sort(mostValuableFirst).entries()) {
      signal.throwIfAborted();
      const bytes = this.#sizes.get(versionOf(workspace)) ?? (await this.#measure(workspace));
      sizes.set(versionOf(workspace), bytes);

      // The latest failure can always be debugged, however large its files are.
      if (bytes <= leftBytes) leftBytes -= bytes;
      else if (index > 0 || !hasFailed(workspace)) surplus.push(workspace);
    }

    this.#sizes = sizes;
    return surplus;
  }

  async #measure({ metadata, status }: PersistentWorkspace): Promise<number> {
    const root = this.#deps.layout.podVolume(status?.boundPodUID ?? "", podVolumes.workspace);
    const { directory, reserved, tmp } = workspaceLayout(root, metadata.name);
    let bytes = 0;
    for (const path of [directory, reserved, tmp]) bytes += await diskUsage(path);
    return bytes;
  }
}
