import type { Installation } from "#agent-link/port.ts";
import { archivedResource, archiveGroup } from "#api/archive/api.ts";
import { type ArchiveIdentity, archiveLease, identityRecordOf } from "#api/archive/identity.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { workflowRuns } from "#api/resources.ts";
import { type Archive, type ArchiveRecord, InvalidQueryError, type MemberRef } from "#archive/port.ts";
import type { GetArchived } from "#clients/archive-client.ts";
import { leases, namespaces } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { KubeDeps, ObjectRef, ResourceType } from "#kube/resource.ts";
import { badRequest, failure, StatusError } from "#kube/transport.ts";
import { parseTime, timestamp } from "#util/time.ts";
import type { ListQuery } from "./query.ts";

export interface DeleteOptions {
  readonly dryRun: boolean;
  readonly preconditions: Readonly<Record<string, unknown>>;
}

/**
 * How long a record is reused to find its steps. Otherwise, reading all logs of a run would load the record for each
 * step.
 */
const reuseMs = 3000;

const isUid = (text: string): boolean => /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);

const conflict = (message: string) => new StatusError(failure(409, "Conflict", message));

const unavailable = (details: string) =>
  new StatusError(failure(503, "ServiceUnavailable", `the archive is unavailable${details}`));

function memberOf(record: ArchiveRecord, kind: string, name: string): KubeObject | undefined {
  const { workflowRun, calledRuns, runs, batches } = record;
  const members: readonly KubeObject[] =
    kind === "Run" ? runs : kind === "Batch" ? batches : [workflowRun, ...calledRuns];
  return members.find(({ metadata }) => metadata.uid === name || metadata.name === name);
}

/** The part of the archive that belongs to the cluster's current namespaces. Every failure is a StatusError. */
export class ArchiveReader {
  readonly #archive: Archive;
  readonly #deps: KubeDeps;
  readonly #lease: ObjectRef;
  #recent: { readonly scope: string; readonly record: ArchiveRecord; readonly until: number } | undefined;

  constructor(archive: Archive, deps: KubeDeps, installation?: Installation) {
    this.#lease = archiveLease(installation);
    this.#archive = archive;
    this.#deps = deps;
  }

  readonly get: GetArchived = async (resource, ref) => (await this.find(resource, ref)).object;

  /** Finds an object by its UID, or the newest object with a name. */
  async find<T extends KubeObject>(
    resource: ResourceType<T>,
    { namespace = "", name }: ObjectRef,
  ): Promise<{ readonly scope: string; readonly record: ArchiveRecord; readonly object: T }> {
    const scope = /^[a-z0-9.-]+$/.test(name) ? await this.#scopeOf(namespace) : undefined;
    const record = scope && (await this.#load(scope, resource.kind as MemberRef["kind"], name));
    const object = record && memberOf(record, resource.kind, name);
    if (scope && record && object) return { scope, record, object: object as T };

    const { plural } = archivedResource(resource);
    const details = { name, group: archiveGroup, kind: plural };
    throw new StatusError(failure(404, "NotFound", `${plural}.${archiveGroup} "${name}" not found`, details));
  }

  /** Returns a page of runs. A page of all namespaces can be short, because it omits the runs of deleted namespaces. */
  async list(
    inPath: string | undefined,
    { namespace = inPath, ...query }: ListQuery,
  ): Promise<{ readonly items: WorkflowRun[]; readonly continue?: string }> {
    if ((inPath ?? namespace) !== namespace || /[^a-z0-9-]/.test(namespace ?? "")) return { items: [] };

    const scope = namespace && (await this.#scopeOf(namespace));
    if (namespace !== undefined && !scope) return { items: [] };

    await this.#identity();
    const page = await this.#checked(this.#archive.list({ ...query, ...(scope && { namespaceUid: scope }) }));
    const names = new Set(page.items.map(({ workflowRun }) => workflowRun.metadata.namespace ?? ""));
    const scopes = scope ? [scope] : await Promise.all([...names].map((name) => this.#scopeOf(name)));
    return {
      ...page,
      items: page.items.flatMap((item) => (scopes.includes(item.namespaceUid) ? item.workflowRun : [])),
    };
  }

  /** Deletes a top-level run, and returns its UID. */
  async delete(ref: ObjectRef, { dryRun, preconditions }: DeleteOptions): Promise<string> {
    const { scope, run } = await this.#findToDelete(ref, preconditions);
    if (!dryRun) await this.#checked(this.#archive.delete(scope, run.metadata.uid));

    this.#recent = undefined;
    return run.metadata.uid;
  }

  /** Marks the artifacts of a top-level run as deleted, and returns its UID. */
  async deleteArtifacts(ref: ObjectRef, { dryRun, preconditions }: DeleteOptions): Promise<string> {
    const { run } = await this.#findToDelete(ref, preconditions);
    const { metadata, status } = run;
    // The mark must be later than the end, so that the sweep waits for a Retry that has already read the record.
    const mark = timestamp(Math.max(this.#deps.clock.now(), (parseTime(status?.completionTime) ?? 0) + 1));
    const marked = { ...metadata.annotations, [annotations.artifactsDeleted]: mark };
    const changed = { ...run, metadata: { ...metadata, annotations: marked } };
    if (!dryRun) await this.#checked(this.#archive.relabel(changed, await this.#adoptedIdentity()));

    this.#recent = undefined;
    return metadata.uid;
  }

  async #findToDelete(
    ref: ObjectRef,
    preconditions: DeleteOptions["preconditions"],
  ): Promise<{ readonly scope: string; readonly run: WorkflowRun }> {
    const { scope, record, object } = await this.find(workflowRuns, ref);
    const { name, uid } = record.workflowRun.metadata;
    if (object !== record.workflowRun) {
      throw conflict(
        `WorkflowRun "${ref.name}" is a job of WorkflowRun "${name}"; delete that run instead (UID ${uid})`,
      );
    }

    for (const field of ["uid", "resourceVersion"] as const) {
      const actual = object.metadata[field];
      if ((preconditions[field] ?? actual) !== actual)
        throw conflict(`precondition failed: the run's ${field} is ${actual}`);
    }

    // `kubectl delete --selector` sends only names, so choosing the newest run could delete a run that was not
    // selected.
    if (ref.name !== uid && preconditions.uid !== uid) {
      const { items } = await this.list(ref.namespace, { name, limit: 5 });
      const uids = items.map(({ metadata }) => metadata.uid).join(", ");
      if (items.length > 1)
        throw conflict(
          `several archived runs are named "${name}"; specify a UID instead of the name (newest first: ${uids})`,
        );
    }

    return { scope, run: object };
  }

  async referencedEntries(namespace: string, entries: readonly string[]): Promise<string[]> {
    return this.#checked(this.#archive.referencedEntries(namespace, entries, await this.#adoptedIdentity()));
  }

  readonly visitExpiring: Archive["visitExpiring"] = async (namespace, selection, visit) =>
    this.#checked(this.#archive.visitExpiring(namespace, selection, visit, await this.#adoptedIdentity()));

  async #adoptedIdentity(): Promise<ArchiveIdentity> {
    const expected = await this.#identity();
    if (expected.uid === undefined) throw unavailable(": the controller has not adopted the database yet");
    return expected;
  }

  /** Returns the archive that the cluster has recorded. Fails if the controller has found another database. */
  async #identity(): Promise<ArchiveIdentity> {
    const record = identityRecordOf(await this.#checked(ignoreNotFound(this.#deps.client.of(leases).get(this.#lease))));
    if (record.mismatch !== undefined) throw unavailable(`: ${record.mismatch}`);
    return record;
  }

  async #load(scope: string, kind: MemberRef["kind"], name: string): Promise<ArchiveRecord | undefined> {
    const { clock } = this.#deps;
    const recent = this.#recent;
    const isReusable = kind !== "WorkflowRun" && recent?.scope === scope && clock.monotonic() < recent.until;
    if (isReusable && memberOf(recent.record, kind, name)) return recent.record;

    await this.#identity();
    const find = (member: MemberRef) => this.#checked(this.#archive.find(scope, member));
    const record = (isUid(name) && (await find({ kind, uid: name }))) || (await find({ kind, name }));
    if (record !== undefined) this.#recent = { scope, record, until: clock.monotonic() + reuseMs };
    return record;
  }

  /**
   * Returns the UID of a namespace. A terminating namespace appears empty, because the namespace controller deletes
   * everything that it can list, and would also wait for a database that is down.
   */
  async #scopeOf(name: string): Promise<string | undefined> {
    const found = await this.#checked(ignoreNotFound(this.#deps.client.of(namespaces).get({ name })));
    return found?.metadata.deletionTimestamp === undefined ? found?.metadata.uid : undefined;
  }

  /** A driver's error can name the database's host and user, so only the log gets the details. */
  async #checked<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (error instanceof InvalidQueryError) throw badRequest(error.message);

      this.#deps.logger.warn("could not read the archive", { error });
      throw unavailable("; try again later, or run krt doctor");
    }
  }
}
