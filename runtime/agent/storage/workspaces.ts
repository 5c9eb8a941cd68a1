import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { workspaceFinalizer } from "#api/labels.ts";
import { keyOf } from "#api/meta.ts";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { holdsRuns } from "#api/workspaces/save.ts";
import { workspaceLayout } from "#files/layout.ts";
import { writeBinding } from "#files/orphaned-workspaces.ts";
import { removeWorkspace, type WorkspaceOwner } from "#files/workspaces.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { isNotFound } from "#kube/transport.ts";
import { endBackground } from "#runtime/agent/sharing/background.ts";
import { ExecutorUnavailableError } from "#runtime/executor-client.ts";
import { parseTime } from "#util/time.ts";
import type { AgentDeps } from "../deps.ts";
import { workspaceOwner } from "../reads/source-reads.ts";

/** What the agent knows of the workspaces that are bound to its Pod. */
export interface WorkspaceView {
  get(name: string): PersistentWorkspace | undefined;
  values(): Iterable<PersistentWorkspace>;
  /** Whether an unfinished Run that is running here, or is assigned to this Pod, references the workspace. */
  isReferenced(name: string): boolean;
}

/**
 * Manages the directories of this Pod's workspaces. Claiming a Run and removing its workspace directory are mutually
 * exclusive, because both go through this class in one process.
 */
export class Workspaces {
  readonly #deps: AgentDeps;
  readonly #view: WorkspaceView;
  /** UIDs of workspaces in which a Run of this process was prepared. */
  readonly #used = new Set<string>();
  /** UIDs of workspaces that were already bound to this Pod when this process began. */
  readonly #inherited = new Set<string>();
  /** Names of workspaces whose directory is being removed. */
  readonly #removing = new Set<string>();
  /**
   * Names of workspaces that were removed after a save. A scheduler with a stale cache may still assign their Runs
   * here.
   */
  readonly #moved = new Set<string>();
  /** The preparation in progress for each workspace, by UID, so that two Runs cannot both treat it as new. */
  readonly #preparing = new Map<string, Promise<unknown>>();
  /** When this process began, in milliseconds since the epoch. */
  readonly #since: number;

  constructor(deps: AgentDeps, view: WorkspaceView) {
    this.#since = deps.clock.now();
    this.#deps = deps;
    this.#view = view;
  }

  get(name: string): PersistentWorkspace | undefined {
    return this.#view.get(name);
  }

  /** Returns why no Run may start in the workspace now, or undefined if Runs may start. */
  rejection(name: string): string | undefined {
    if (this.#removing.has(name)) return `workspace ${name} is being removed from this Pod`;

    const workspace = this.#view.get(name);
    if (workspace === undefined ? this.#moved.has(name) : holdsRuns(workspace))
      return `workspace ${name} is being saved or restored`;
    // The workspace is not cached yet. Claim the Run anyway, because preparation does a live read.
    if (workspace === undefined) return undefined;
    if (workspace.metadata.deletionTimestamp !== undefined) {
      return `workspace ${name} is being deleted and is not accepting new Runs`;
    }

    const { phase = "Pending" } = workspace.status ?? {};
    return phase === "Bound" ? undefined : `workspace ${name} is ${phase} and is not accepting new Runs`;
  }

  /** Records the workspaces that an earlier agent process may have used. Call it once the view is complete. */
  noteInherited(): void {
    for (const { metadata } of this.#view.values()) this.#inherited.add(metadata.uid);
  }

  /** Records that a program started by an earlier agent process uses or has used the named workspace. */
  noteUse(name: string): void {
    const { metadata, status } = this.#view.get(name) ?? {};
    if (metadata?.uid !== undefined && status?.boundPodUID === this.#deps.self.podUid) this.#used.add(metadata.uid);
  }

  /**
   * Runs one preparation at a time for each workspace.
   * @param prepare receives a function that returns whether any Run has used the workspace before
   */
  async prepare(
    workspace: PersistentWorkspace,
    prepare: (used: WorkspaceOwner["used"]) => Promise<unknown>,
  ): Promise<void> {
    const uid = workspace.metadata.uid;
    await this.#withLock(uid, async () => {
      await prepare((exists) => this.#wasUsed(workspace, exists));
      if (!this.#used.has(uid)) await this.#recordBinding(workspace);

      this.#used.add(uid);
    });
  }

  async #withLock(uid: string, work: () => Promise<void>): Promise<void> {
    const before = this.#preparing.get(uid) ?? Promise.resolve();
    const lock = before
      .catch(() => {}) // its caller handles the error
      .then(work);
    this.#preparing.set(uid, lock);
    try {
      await lock;
    } finally {
      if (this.#preparing.get(uid) === lock) this.#preparing.delete(uid);
    }
  }

  /**
   * Lets another Pod remove the files if this Pod is lost. Without the record they only remain, so a failure does not
   * fail the Run.
   */
  async #recordBinding(workspace: PersistentWorkspace): Promise<void> {
    const { files, logger, self } = this.#deps;
    const { name, uid: workspaceUid } = workspace.metadata;
    await writeBinding(files, workspaceLayout(files.root, name), { ...self, workspaceUid }).catch((error: unknown) =>
      logger.warn("could not record the Pod of a workspace on its volume", { workspace: keyOf(workspace), error }),
    );
  }

  /**
   * Whether a Run has used the workspace. `lastUsedTime` shows only that a Run referenced it, and that Run may have
   * ended before it started. If this process has seen no Run, the only proof is a finished Run that was claimed here.
   *
   * The common case needs no request: the workspace was bound after this process began, and has no directory.
   */
  async #wasUsed({ metadata, status }: PersistentWorkspace, exists: boolean): Promise<boolean> {
    if (this.#used.has(metadata.uid) || status?.restoreTime !== undefined) return true;
    if (!this.#inherited.has(metadata.uid) && !exists) return false;

    const { client, self } = this.#deps;
    const fieldSelector = `status.assignedPod=${self.pod}`;
    const { items } = await client.of(runs).list({ namespace: self.namespace, fieldSelector });
    const createdAt = parseTime(metadata.creationTimestamp) ?? 0;
    const bound = parseTime(status?.boundTime) ?? 0;
    // This process would know if a Run that it claimed had created the directory. Such a Run was cancelled or failed
    // before that point.
    const endedEarly = ({ status }: Run) =>
      !exists && status?.attempt === 1 && (parseTime(status.startTime) ?? 0) > this.#since;
    return items.some(
      (run) =>
        run.spec.workspace?.name === metadata.name &&
        run.status?.assignedPodUID === self.podUid &&
        isTerminal(run.status.phase) &&
        run.status.startTime !== undefined &&
        !endedEarly(run) &&
        // Exclude Runs of an earlier workspace with the same name. A Run that waited across the replacement was created
        // earlier, and can only be recognized using clocks that may differ. For all other Runs, both creation times
        // come from the API server.
        ((parseTime(run.metadata.creationTimestamp) ?? 0) >= createdAt ||
          (parseTime(run.status.startTime) ?? 0) >= bound),
    );
  }

  /**
   * Removes the directory of a workspace that is being deleted and then its finalizer, unless a Run still refers to it.
   * It writes no status, because the controller owns that.
   */
  async cleanUp(cached: PersistentWorkspace, releasePackages: (name: string) => Promise<void>): Promise<void> {
    const { name, uid } = cached.metadata;
    if (!this.#isOwned(cached) || this.#view.isReferenced(name)) return;

    const { client, files, logger } = this.#deps;
    // From here on, no Run starts in the workspace.
    this.#removing.add(name);
    try {
      await endBackground(this.#deps, name).catch((error: unknown) => {
        // The executor's programs die with its container, which may never come back.
        if (!(error instanceof ExecutorUnavailableError)) throw error;
      });
      // Removal is permanent, and on a shared volume another workspace with the same name may have taken its place.
      const live = await ignoreNotFound(client.of(persistentWorkspaces).get(cached.metadata));
      if (live === undefined || live.metadata.uid !== uid || !this.#isOwned(live)) return;

      await releasePackages(name);
      await this.#deps.sourceReads?.release(workspaceOwner(name));
      await removeWorkspace(files, workspaceLayout(files.root, name));
      this.#used.delete(uid);
      if (live.status?.save?.archive !== undefined) this.#moved.add(name);

      const finalizers = live.metadata.finalizers?.filter((finalizer) => finalizer !== workspaceFinalizer);
      const { resourceVersion } = live.metadata;
      await client.of(persistentWorkspaces).patch(live.metadata, { metadata: { uid, resourceVersion, finalizers } });
      logger.info("workspace removed", { workspace: keyOf(live) });
    } catch (error) {
      if (!isNotFound(error)) throw error;
    } finally {
      this.#removing.delete(name);
    }
  }

  /** Returns whether the workspace is being deleted, and this Pod still has its files. */
  #isOwned({ metadata, status }: PersistentWorkspace): boolean {
    const { deletionTimestamp, finalizers = [] } = metadata;
    if (deletionTimestamp === undefined || !finalizers.includes(workspaceFinalizer)) return false;
    return status?.boundPodUID === this.#deps.self.podUid;
  }
}
