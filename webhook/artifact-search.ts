/** Finds out whether artifacts are still available. A reference has only the UID of its Run, so this requires lists. */

import { type ReferenceReview, referenceReviewsPath } from "#api/archive/references.ts";
import { artifactState, describeLoss, jobArtifacts, lifetimeOf } from "#api/artifacts/expiry.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { KubeObject } from "#api/meta.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { readArtifactOwner } from "#clients/artifact-owner.ts";
import { loadJobDetails } from "#clients/job-details.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { createSummaryClient } from "#kube/client.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { type Client, pathOf, type ResourceType } from "#kube/resource.ts";
import { type ApiRequest, StatusError } from "#kube/transport.ts";
import { targetOf } from "#stores/location.ts";
import type { ArtifactTarget } from "#stores/port.ts";
import type { Clock } from "#system/ports.ts";
import { timestamp } from "#util/time.ts";

/** The API server waits 5 s for the webhook. */
const searchTimeoutMs = 3000;

/** A WorkflowRun can have more than 1 MiB, so small pages limit the memory of a request. */
const workflowRunPages = { limit: 25 };
const runPages = { limit: 1000, accept: "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1" };

export interface ArtifactLosses {
  /** For each target, the end of a sentence about its loss, or undefined if no loss is known. */
  readonly losses: readonly (string | undefined)[];
  /** False if the search ran out of time, or the archive was unavailable. */
  readonly isComplete: boolean;
}

interface SearchDeps {
  readonly client: Client;
  readonly clock: Clock;
  /** The names of the Runs that earlier searches have found, by UID. Many Runs often share one input. */
  readonly producerNames: Map<string, string>;
}

interface Search {
  readonly client: Client;
  readonly producerNames: Map<string, string>;
  readonly namespace: string;
  readonly now: number;
  readonly signal: AbortSignal;
  /** The targets that no run has been found to provide. */
  readonly open: Set<ArtifactTarget>;
  readonly lost: Map<ArtifactTarget, string>;
}

/** An artifact is lost if some run lists it, and it has expired or was deleted in every run that lists it. */
export async function findArtifactLosses(
  { client, clock, producerNames }: SearchDeps,
  namespace: string,
  targets: readonly ArtifactTarget[],
): Promise<ArtifactLosses> {
  const timeout = new AbortController();
  const cancel = clock.after(searchTimeoutMs, () => timeout.abort());
  const search: Search = {
    client: createSummaryClient(client.transport),
    producerNames,
    namespace,
    now: clock.now(),
    signal: timeout.signal,
    open: new Set(targets),
    lost: new Map(),
  };

  let isComplete = true;
  try {
    for (const stage of [askProducers, askWorkflowRuns, askArchive]) if (search.open.size > 0) await stage(search);
  } catch (error) {
    if (!timeout.signal.aborted && !isUnavailable(error)) throw error;

    isComplete = false;
  } finally {
    cancel();
  }

  return { losses: targets.map((target) => search.lost.get(target)), isComplete };
}

/** Work must not depend on the run-extension-api, which serves the archive's route even if there is no archive. */
const isUnavailable = (error: unknown): boolean => error instanceof StatusError && error.code === 503;

async function askProducers(search: Search): Promise<void> {
  const { client, producerNames, namespace, signal } = search;
  const uids = new Set(search.open.values().map(({ runUid }) => runUid));
  await findProducerNames(search, uids);

  for (const uid of uids) {
    const name = producerNames.get(uid);
    const run = name === undefined ? undefined : await ignoreNotFound(client.of(runs).get({ namespace, name }, signal));
    if (run?.metadata.uid === uid) await askHolder(search, run, run.status?.artifactRefs ?? []);
  }
}

async function findProducerNames(search: Search, uids: ReadonlySet<string>): Promise<void> {
  const unknown = new Set(uids.values().filter((uid) => !search.producerNames.has(uid)));
  if (unknown.size === 0) return;

  for await (const { metadata } of listed(search, runs, runPages)) {
    if (unknown.delete(metadata.uid)) search.producerNames.set(metadata.uid, metadata.name);
    if (unknown.size === 0) return;
  }
}

/** A WorkflowRun also lists the files of its batch jobs, and the artifacts that it has adopted from an earlier run. */
async function askWorkflowRuns(search: Search): Promise<void> {
  const { client, signal } = search;
  for await (const summary of listed(search, workflowRuns, workflowRunPages)) {
    // The summary of a large run can omit an adopted artifact, which would then count as lost.
    const run = summary.spec.reuse ? await loadJobDetails(client.of(controllerRevisions), summary, signal) : summary;
    await askHolder(search, run, jobArtifacts(run));
    if (search.open.size === 0) return;
  }
}

/** The recorded reference decides, because a user's copy can omit the retention. */
async function askHolder(search: Search, holder: Run | WorkflowRun, refs: readonly ArtifactRef[]): Promise<void> {
  const { client, now, signal, open, lost } = search;
  for (const target of open) {
    const ref = refs.find((candidate) => keyOf(targetOf(candidate)) === keyOf(target));
    const owner = ref && (await readArtifactOwner(client, holder, signal));
    if (ref === undefined || owner === undefined) continue;

    const state = artifactState(ref, lifetimeOf(owner), now);
    if (state === "Available") {
      open.delete(target);
      lost.delete(target);
    } else lost.set(target, describeLoss(state));
  }
}

/** The archive learns of a deletion later than the cluster, so it decides only if no run in the cluster does. */
async function askArchive({ client, namespace, now, signal, open, lost }: Search): Promise<void> {
  const unknown = [...open].filter((target) => !lost.has(target));
  if (unknown.length === 0) return;

  const entries = unknown.map(({ runUid }) => runUid);
  const body: ReferenceReview = { spec: { entries, expiry: { cutoff: timestamp(now), released: [] } } };
  const request = { method: "POST", path: referenceReviewsPath(namespace), body, signal } as const;
  const review = await ignoreNotFound(client.transport.request<ReferenceReview>(request));

  const { released = [], held = [] } = review?.status?.artifacts ?? {};
  for (const target of unknown) {
    const key = keyOf(target);
    if (released.includes(key) && !held.includes(key)) lost.set(target, "has expired or was deleted");
  }
}

const keyOf = (target: ArtifactTarget | undefined): string => (target ? `${target.runUid}/${target.name}` : "");

async function* listed<T extends KubeObject>(
  { client, namespace, signal }: Search,
  resource: ResourceType<T>,
  { limit, ...options }: { readonly limit: number } & Pick<ApiRequest, "accept">,
): AsyncGenerator<T> {
  const path = pathOf(resource, { namespace });
  let token: string | undefined;
  do {
    const query = { limit: String(limit), continue: token };
    const page: { items: T[] | null; metadata: { continue?: string } } = await client.transport.request({
      method: "GET",
      path,
      query,
      signal,
      ...options,
    });
    yield* page.items ?? [];
    token = page.metadata.continue || undefined;
  } while (token !== undefined);
}
