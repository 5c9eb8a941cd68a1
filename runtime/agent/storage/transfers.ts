import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { annotations } from "#api/labels.ts";
import { keyOf } from "#api/meta.ts";
import { persistentWorkspaces, runtimes } from "#api/resources.ts";
import { savesWorkspaces } from "#api/runtimes/spec.ts";
import {
  expectsSave,
  pendingRestore,
  pendingSave,
  type RetryReport,
  reportOn,
  retriedError,
  savesWithoutRuntime,
  type TransferReport,
} from "#api/workspaces/save.ts";
import { pods } from "#kube/builtin.ts";
import { isNotFound } from "#kube/transport.ts";
import { only } from "#stores/streams.ts";
import { sleep } from "#system/ports.ts";
import { errorMessage } from "#util/error-message.ts";
import { retryTransient } from "../retry.ts";
import { endBackground } from "../sharing/background.ts";
import { hasProcesses, processesRunning, restoreFiles, saveFiles, type TransferContext } from "./save-restore.ts";
import type { WorkspaceView } from "./workspaces.ts";

interface Transfer {
  readonly request: string;
  readonly cancel: AbortController;
  readonly done: Promise<void>;
}

const announceIntervalMs = 5000;
const drainPollMs = 100;
const processPollMs = 500;
/** Each try can fail with another message, for example one that names a temporary file. */
const errorIntervalMs = 30_000;

/** The controller requests the last save in the write that marks a workspace as lost. */
const isUndecided = ({ status }: PersistentWorkspace) => status?.phase === "Bound";

/**
 * Performs the saves and restores that this Pod's workspaces request. See `api/workspaces/save.ts` for the protocol.
 */
export class WorkspaceTransfers {
  readonly #context: TransferContext;
  readonly #view: WorkspaceView;
  readonly #shutdownSignal: AbortSignal;
  readonly #expectsSessionSave: () => boolean;
  /** By workspace name. An entry remains until the watch shows its report, so that the transfer is not repeated. */
  readonly #transfers = new Map<string, Transfer>();
  readonly #withoutProcesses = new Set<string>();
  readonly #waitingForProcesses = new Set<string>();
  readonly #dueSaves = new Set<string>();
  #isAnnouncing = false;

  /** @param expectsSessionSave whether a session on this Pod is going to need the store */
  constructor(
    context: TransferContext,
    view: WorkspaceView,
    shutdownSignal: AbortSignal,
    expectsSessionSave: () => boolean,
  ) {
    this.#expectsSessionSave = expectsSessionSave;
    this.#context = context;
    this.#view = view;
    this.#shutdownSignal = shutdownSignal;
  }

  /**
   * Starts or cancels the transfer of a workspace. Call this when the workspace changes, and when one of its Runs ends.
   */
  sync(name: string): void {
    const workspace = this.#view.get(name);
    const request = workspace && this.#openRequest(workspace);
    const current = this.#transfers.get(name);
    if (current !== undefined && current.request !== request && !current.cancel.signal.aborted) {
      current.cancel.abort(new Error("the transfer is no longer needed"));
      void current.done.then(() => {
        this.#transfers.delete(name);
        this.sync(name);
      });
    }

    if (workspace !== undefined && expectsSave(workspace)) void this.announceSaves();
    if (current !== undefined || workspace === undefined || request === undefined || this.#shutdownSignal.aborted)
      return;
    if (this.#isSaving(workspace)) void this.announceSaves();
    if (this.#view.isReferenced(name)) return;

    const cancel = new AbortController();
    const done = this.#perform(workspace, request, AbortSignal.any([cancel.signal, this.#shutdownSignal]));
    this.#transfers.set(name, { request, cancel, done });
  }

  /** Resolves when no transfer uses the workspace's directory. */
  settled(name: string): Promise<void> | undefined {
    return this.#transfers.get(name)?.done;
  }

  get mayNeedSaves(): boolean {
    return (
      this.#context.deps.savedWorkspaces !== undefined && this.#some((one) => isUndecided(one) || this.#isSaving(one))
    );
  }

  /** Returns the names of the workspaces whose requested saves have not ended. */
  pendingSaves(): string[] {
    return [...this.#view.values()].filter((one) => this.#isSaving(one)).map(({ metadata }) => metadata.name);
  }

  /** Makes the workspace's save stop its background processes, which would otherwise prevent that save. */
  saveWithoutProcesses(name: string): void {
    this.#withoutProcesses.add(name);
  }

  waitsForProcesses(name: string): boolean {
    return this.#waitingForProcesses.has(name);
  }

  /** Ends the time in which the workspace's last save waits for background processes. */
  markDue(name: string): void {
    this.#dueSaves.add(name);
  }

  /** Resolves when a terminating Pod has nothing left to save. */
  async drained(signal: AbortSignal): Promise<void> {
    const expectsRequests = this.#some(isUndecided) && (await this.#savesOnDeletion(signal));
    while (!signal.aborted && this.#some((one) => this.#isSaving(one) || (expectsRequests && isUndecided(one))))
      await sleep(this.#context.deps.clock, drainPollMs, signal);
  }

  /** A local cluster also stops its agents without deleting their Pods. */
  async #savesOnDeletion(signal: AbortSignal): Promise<boolean> {
    const { client, self, savedWorkspaces } = this.#context.deps;
    const { namespace } = self;
    if (savedWorkspaces === undefined) return false;

    try {
      const pod = await client.of(pods).get({ namespace, name: self.pod }, signal);
      if (pod.metadata.deletionTimestamp === undefined) return false;
      if (savesWithoutRuntime(pod)) return true;

      const { spec } = await client.of(runtimes).get({ namespace, name: self.runtime }, signal);
      return savesWorkspaces(spec);
    } catch (error) {
      return !isNotFound(error);
    }
  }

  #some(test: (workspace: PersistentWorkspace) => boolean): boolean {
    return [...this.#view.values()].some(test);
  }

  #openRequest(workspace: PersistentWorkspace): string | undefined {
    const { metadata, status } = workspace;
    if (status?.boundPodUID !== this.#context.deps.self.podUid || metadata.deletionTimestamp !== undefined)
      return undefined;

    const request = pendingSave(status) ?? (status.phase === "Bound" ? pendingRestore(workspace) : undefined);
    return reportOn(workspace, request) === undefined ? request : undefined;
  }

  #isSaving(workspace: PersistentWorkspace): boolean {
    return pendingSave(workspace.status) !== undefined && this.#openRequest(workspace) !== undefined;
  }

  async #perform(workspace: PersistentWorkspace, request: string, signal: AbortSignal): Promise<void> {
    const { deps } = this.#context;
    const { name } = workspace.metadata;
    // The save reports any process that remains.
    if (this.#withoutProcesses.has(name)) await endBackground(deps, name).catch(() => {});

    const context = { ...this.#context, onRetry: this.#errorReporter(name, request) };
    if (workspace.status?.save?.reason === "PodDeletion") await this.#waitForProcesses(name, context.onRetry, signal);

    const work = this.#isSaving(workspace)
      ? saveFiles(context, workspace, request, signal).then((archive) => ({ request, archive }))
      : restoreFiles(context, workspace, signal).then(() => ({ request }));
    const report: TransferReport = await work.catch((error: unknown) => ({ request, error: errorMessage(error) }));
    if (signal.aborted) return;

    deps.logger.info("workspace transfer ended", { workspace: keyOf(workspace), ...report });
    const metadata = {
      uid: workspace.metadata.uid,
      annotations: { [annotations.transferReport]: JSON.stringify(report) },
    };
    const send = () => deps.client.of(persistentWorkspaces).patch(workspace.metadata, { metadata });
    const isTransient = (error: unknown) => {
      deps.logger.warn("could not report a workspace transfer; retrying", { workspace: keyOf(workspace), error });
      return true;
    };

    await retryTransient(send, { ...deps, signal, isTransient }).catch(() => {}); // the request was withdrawn
  }

  /** The controller requests the save of a deleted Pod only once, so it must not fail for a process that ends soon. */
  async #waitForProcesses(name: string, onRetry: (error: string) => void, signal: AbortSignal): Promise<void> {
    const { deps } = this.#context;
    try {
      while (!signal.aborted && !this.#dueSaves.has(name) && (await hasProcesses(deps, name, signal))) {
        this.#waitingForProcesses.add(name);
        onRetry(processesRunning);
        await sleep(deps.clock, processPollMs, signal);
      }
    } catch {
      // The save checks again, and reports the error.
    }

    this.#waitingForProcesses.delete(name);
  }

  /** Returns a function that publishes the error of a transfer that will be retried. */
  #errorReporter(name: string, request: string): (error: string) => void {
    const { client, clock, logger } = this.#context.deps;
    let reportedAt = Number.NEGATIVE_INFINITY;
    return (error) => {
      const workspace = this.#view.get(name);
      if (workspace === undefined || retriedError(workspace, request) === error) return;
      if (clock.monotonic() - reportedAt < errorIntervalMs) return;

      reportedAt = clock.monotonic();
      logger.warn("a workspace transfer failed; retrying", { workspace: keyOf(workspace), error });
      const report: RetryReport = { retrying: request, error };
      // With the version, a delayed write cannot replace the transfer's result.
      const { uid, resourceVersion } = workspace.metadata;
      const metadata = { uid, resourceVersion, annotations: { [annotations.transferReport]: JSON.stringify(report) } };
      const written = client.of(persistentWorkspaces).patch(workspace.metadata, { metadata });
      written.catch(() => {
        reportedAt = Number.NEGATIVE_INFINITY;
      });
    };
  }

  /**
   * Keeps a marker in the store while saves are pending. The included store delays its shutdown while it sees a recent
   * marker.
   */
  async announceSaves(): Promise<void> {
    const { clock, logger, self, savedWorkspaces: store } = this.#context.deps;
    if (this.#isAnnouncing || store === undefined) return;

    this.#isAnnouncing = true;
    const needsStore = () => this.#some((one) => this.#isSaving(one) || expectsSave(one)) || this.#expectsSessionSave();
    while (!this.#shutdownSignal.aborted && needsStore()) {
      await store
        .put(`${self.podUid}.pending`, only(Buffer.from(self.pod)), { maxBytes: 256, signal: this.#shutdownSignal })
        .catch((error: unknown) => logger.debug("could not announce a save to the store", { error }));
      await sleep(clock, announceIntervalMs, this.#shutdownSignal);
    }

    this.#isAnnouncing = false;
  }
}
