import { archivedWorkflowRuns } from "#api/archive/api.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import type { SessionSnapshot } from "#api/kinds/session-snapshot.ts";
import type { Action, Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { type KubeObject, objectKey } from "#api/meta.ts";
import {
  actions,
  functions,
  persistentWorkspaces,
  runs,
  runtimes,
  sessionSnapshots,
  workflowRuns,
  workflows,
} from "#api/resources.ts";
import type { Access } from "#kube/access-review.ts";
import { type ControllerRevision, controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Requester } from "#kube/requester.ts";
import { type Client, pathOf, type ResourceType } from "#kube/resource.ts";
import type { ApiRequest } from "#kube/transport.ts";
import type { ArtifactTarget } from "#stores/port.ts";
import { inSlices } from "#system/in-slices.ts";
import type { Clock } from "#system/ports.ts";
import { BoundedMap } from "#util/bounded-map.ts";
import type { Work } from "#util/work.ts";
import { type ReviewedResource, reviewCreate, reviewGet, reviewUse } from "./access-review.ts";
import { type ArtifactLosses, findArtifactLosses } from "./artifact-search.ts";

/**
 * The objects that rules look up. Lookups go to the API server unless noted otherwise, because a cache may not have the
 * requested object yet.
 */
export interface Lookups {
  runtime(namespace: string, name: string): Promise<Runtime | undefined>;
  run(namespace: string, name: string): Promise<Run | undefined>;
  function(namespace: string, name: string): Promise<FunctionResource | undefined>;
  workspace(namespace: string, name: string): Promise<PersistentWorkspace | undefined>;
  sessionSnapshot(namespace: string, name: string): Promise<SessionSnapshot | undefined>;
  workflowRun(namespace: string, name: string): Promise<WorkflowRun | undefined>;
  /** Like `workflowRun`, but also loads the jobs of a large run. */
  workflowRunWithJobs(namespace: string, name: string): Promise<WorkflowRun | undefined>;
  workflow(namespace: string, name: string): Promise<Workflow | undefined>;
  action(namespace: string, name: string): Promise<Action | undefined>;
  /** Lists some of the Workflows in a namespace. `token` is the `metadata.continue` of the previous page. */
  workflowPage(
    namespace: string,
    token?: string,
  ): Promise<{ readonly items: readonly Workflow[]; readonly metadata: { readonly continue?: string } }>;
  /** Returns an archived run, without its jobs, and its frozen templates. */
  archivedRun(
    namespace: string,
    uid: string,
  ): Promise<{ readonly workflowRun: WorkflowRun; readonly snapshot?: ControllerRevision } | undefined>;
  /** Returns a WorkflowRun's frozen templates, or any other object with that name. */
  snapshot(namespace: string, name: string): Promise<ControllerRevision | undefined>;
  /**
   * Reads from the API server's cache instead of its storage. The result may be slightly stale, so a missing object may
   * just not be cached yet. Results are reused briefly.
   */
  recentWorkspace(namespace: string, name: string): Promise<PersistentWorkspace | undefined>;
  /** Like `recentWorkspace`, but omits the spec and status, which may be large. */
  recentWorkflowRun(namespace: string, name: string): Promise<KubeObject | undefined>;
  /** Like `runtime`, but results are reused briefly. */
  recentRuntime(namespace: string, name: string): Promise<Runtime | undefined>;
  /** Searches the runs of a namespace, and its archive, for artifacts that have expired or were deleted. */
  artifactLosses(namespace: string, targets: readonly ArtifactTarget[]): Promise<ArtifactLosses>;
  /** Runs long work in slices, so that other requests are not blocked. */
  inSlices<T>(work: Work<T>): Promise<T>;
  /** Checks whether a user has the `use` permission on a workspace. */
  mayUse(requester: Requester, namespace: string, workspace: string): Promise<Access>;
  /** Checks whether a user may get an object. */
  mayGet(requester: Requester, namespace: string, resource: ReviewedResource, name: string): Promise<Access>;
  /** Checks whether a user may create WorkflowRuns, which is the default, or Runs. */
  mayStart(requester: Requester, namespace: string, resource?: "workflowruns" | "runs"): Promise<Access>;
}

/**
 * The timeout of one lookup, in milliseconds. Together with a following access review or lookup, a decision takes at
 * most 3.5 s. The API server waits 5 s, so the webhook can still return its own error, which names the slow request.
 */
export const lookupTimeoutMs = 1500;

/** Requests only an object's metadata (meta.k8s.io/v1). */
const metadataOnly = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

/**
 * The resource version that an API server serves from its cache. See the semantics of `get` in Kubernetes API concepts.
 */
const fromWatchCache = { resourceVersion: "0" };

/** The steps that start within this time share one read of their WorkflowRun, and one read of their workspace. */
const reuseMs = 500;

/** A Workflow can have more than 1 MiB, so small pages limit the memory of a request. */
const pageSize = "25";

type Read<T> = (namespace: string, name: string) => Promise<T | undefined>;

/** Shares a read from the moment it starts, because the controller creates the Runs of parallel jobs together. */
function reusing<T>(read: Read<T>, clock: Clock): Read<T> {
  const reads = new BoundedMap<string, { readonly result: Promise<T | undefined>; readonly startedAt: number }>(32);
  return async (namespace, name) => {
    const key = objectKey(namespace, name);
    const now = clock.monotonic();
    const last = reads.get(key);
    if (last !== undefined && now - last.startedAt < reuseMs) return last.result;

    const result = read(namespace, name);
    reads.set(key, { result, startedAt: now });
    const object = await result.catch(() => undefined);
    if (object === undefined) reads.delete(key);
    return result;
  };
}

/** Looks up objects through the API server. */
export function liveLookups(client: () => Client, clock: Clock): Lookups {
  const get = <T>(path: string, options: Pick<ApiRequest, "query" | "accept">) =>
    client().transport.request<T>({ method: "GET", path, timeoutMs: lookupTimeoutMs, ...options });
  const read =
    <T extends KubeObject>(resource: ResourceType<T>, options: Pick<ApiRequest, "query" | "accept"> = {}) =>
    (namespace: string, name: string): Promise<T | undefined> =>
      ignoreNotFound(get<T>(pathOf(resource, { namespace, name }), options));
  const producerNames = new BoundedMap<string, string>(1000);

  return {
    runtime: read(runtimes),
    run: read(runs),
    function: read(functions),
    workspace: read(persistentWorkspaces),
    sessionSnapshot: read(sessionSnapshots),
    workflowRun: read(workflowRuns),
    workflowRunWithJobs: (namespace, name) => ignoreNotFound(client().of(workflowRuns).get({ namespace, name })),
    workflow: read(workflows),
    action: read(actions),
    workflowPage: (namespace, token) =>
      get(pathOf(workflows, { namespace }), { query: { limit: pageSize, ...(token && { continue: token }) } }),
    archivedRun: (namespace, name) =>
      ignoreNotFound(
        get(pathOf(archivedWorkflowRuns, { namespace, name, subresource: "record" }), {
          query: { view: "definition" },
        }),
      ),
    snapshot: read(controllerRevisions),
    recentWorkspace: reusing(read(persistentWorkspaces, { query: fromWatchCache }), clock),
    recentWorkflowRun: reusing(read<KubeObject>(workflowRuns, { query: fromWatchCache, accept: metadataOnly }), clock),
    recentRuntime: reusing(read(runtimes), clock),
    artifactLosses: (namespace, targets) =>
      findArtifactLosses({ client: client(), clock, producerNames }, namespace, targets),
    inSlices: (work) => inSlices(work, clock),
    mayStart: (requester, namespace, resource = "workflowruns") =>
      reviewCreate(client().transport, requester, namespace, resource),
    mayGet: (requester, namespace, resource, name) =>
      reviewGet(client().transport, requester, resource, { namespace, name }),
    mayUse: (requester, namespace, name) => reviewUse(client().transport, requester, { namespace, name }),
  };
}
