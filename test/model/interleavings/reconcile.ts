import type { Runtime } from "#api/kinds/runtime.ts";
import { parseLabelSelector } from "#api/kubernetes/label-selector.ts";
import type { KubeObject } from "#api/meta.ts";
import { persistentWorkspaces, runs, workflowActions } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { ControllerDeps, Informers } from "#controllers/informers.ts";
import { createActionInbox } from "#controllers/workflow-run/actions/inbox.ts";
import { createEffects } from "#controllers/workflow-run/children/effects.ts";
import type { EffectsOptions } from "#controllers/workflow-run/children/requests.ts";
import type { advance } from "#controllers/workflow-run/run/advance.ts";
import type { Found, Graph, ObservedState } from "#controllers/workflow-run/run/context.ts";
import type { ResourceType } from "#kube/resource.ts";
import { StatusError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { mergePatch } from "#util/json-edit.ts";
import {
  all,
  applyWrite,
  metadataOf,
  named,
  now,
  type Objects,
  type Stored,
  type Write,
  workflowOf,
} from "./objects.ts";

/** The writes of one reconcile. The status comes first. The lanes then run concurrently, each in order. */
export interface Writes {
  readonly status: readonly Write[];
  readonly lanes: readonly (readonly Write[])[];
}

const runtime: Runtime = {
  metadata: metadataOf("bash"),
  spec: { template: { spec: { containers: [{ name: "runtime" }] } } },
};
const ignore = (): void => {};
const apiError = (code: number, reason: string): StatusError =>
  new StatusError({ apiVersion: "v1", kind: "Status", metadata: {}, status: "Failure", code, reason });
const wiring: EffectsOptions = {
  workspaceTtlSeconds: 60,
  freeze: async () => {},
  onRejected: ignore,
  waitingActions: () => [],
  requeue: ignore,
};

/**
 * Returns a client and caches that serve the objects and record the writes. They have only the methods that a reconcile
 * calls.
 */
function recordingApi(initial: Objects) {
  let objects = initial;
  const writes: Write[] = [];
  function write(verb: Write["verb"], object: Stored): Stored {
    writes.push({ verb, object });
    objects = applyWrite(objects, { verb, object });
    return object;
  }

  function get({ name }: Stored["metadata"]): Stored {
    const object = named(objects, name);
    if (object === undefined) throw apiError(404, "NotFound");
    return object;
  }

  const methods = {
    get: async (key: Stored["metadata"]) => get(key),
    update: async (object: Stored) => write("update", object),
    patch: async (key: Stored["metadata"], patch: unknown) => write("update", mergePatch(get(key), patch) as Stored),
    delete: async (key: Stored["metadata"]) => write("delete", get(key)),
    async create(object: Stored) {
      const { name } = object.metadata;
      if (named(objects, name) !== undefined) throw apiError(409, "AlreadyExists");
      return write("create", { ...object, metadata: { ...object.metadata, ...metadataOf(name) } });
    },
  };
  const clientOf = (resource: ResourceType<KubeObject>) => ({
    ...methods,
    async list({ labelSelector }: { labelSelector: string }) {
      const matches = parseLabelSelector(labelSelector);
      return { items: all(objects, resource).filter(({ metadata }) => matches(metadata.labels)) };
    },
  });
  const cache = { noteWrite: ignore, noteDelete: ignore };
  const informers = {
    runs: { byIndex: (index: string) => (index === "filledWorkspace" ? [] : all(objects, runs)), ...cache },
    workspaces: cache,
    runtimes: { get: () => runtime },
    workflowRuns: { get: () => workflowOf(objects), ...cache },
    workflowActions: { byIndex: () => all(objects, workflowActions), onChange: ignore, ...cache },
  } as unknown as Informers;
  const deps = {
    client: { of: clientOf },
    clock: { now: () => now },
    logger: silentLogger,
  } as unknown as ControllerDeps;
  return { deps, informers, write, takeWrites: () => writes.splice(0) };
}

const owned = <T extends KubeObject>(objects: readonly T[]): Map<string, Found<T>> =>
  new Map(objects.map((object) => [object.metadata.name, { kind: "owned", object }]));

/**
 * Reconciles the WorkflowRun with the real inbox, step function and effects, in the same order as the controller.
 *
 * @param hasRestarted whether the controller has forgotten which results it has reported
 */
export async function reconcile(
  objects: Objects,
  graph: Graph,
  step: typeof advance,
  hasRestarted: boolean,
): Promise<Writes> {
  const { deps, informers, write, takeWrites } = recordingApi(objects);
  const actionInbox = createActionInbox(deps, informers);
  const effects = createEffects(deps, informers, wiring);
  const run = workflowOf(objects);
  // This restores the inbox's memory. It writes nothing, because the previous reconcile has reported these results.
  if (!hasRestarted)
    await actionInbox.reportResults(run, run.status?.appliedActions ?? [], { pending: [], reported: [] });

  const inbox = await actionInbox.read(run);
  const isFinished = hasEnded(run.status?.phase) && !inbox.pending.some(({ spec }) => spec.action === "Retry");
  const observed: ObservedState = {
    run,
    graph: isFinished ? { kind: "ended" } : graph,
    inbox,
    runs: owned(all(objects, runs)),
    workspaces: owned(all(objects, persistentWorkspaces)),
    children: new Map(),
    waitingBelow: () => [],
    runtimeOf: () => runtime,
    rejections: new Map(),
    firstSeenTimes: new Map(),
  };
  const pass = step(observed, now);
  if (pass.changed) write("update", { ...run, status: pass.status });

  const status = takeWrites();
  const results = pass.status.appliedActions ?? [];
  await actionInbox.reportResults(effects.stored(observed), results, inbox);
  // The labels that name the last actor are informational.
  const lanes = [takeWrites().filter(({ object }) => object.kind === workflowActions.kind)];
  for (const lane of Map.groupBy(pass.effects, ({ job }) => job).values()) {
    for (const effect of lane) await effects.perform(effect, observed);
    lanes.push(takeWrites());
  }

  // A follow-up for a Run that a lane has just deleted must still be possible if a crash prevents the deletion.
  const followUp = recordingApi(status.reduce(applyWrite, objects));
  await createEffects(followUp.deps, followUp.informers, wiring).follow(observed, pass.status);
  const { Run: cancellations = [], PersistentWorkspace: ttls = [] } = Object.groupBy(
    followUp.takeWrites(),
    ({ object }) => `${object.kind}`,
  );
  return { status, lanes: [...cancellations.map((each) => [each]), ttls, ...lanes] };
}

/** Returns every set of writes that a crash can leave behind. The last set is complete. */
export function prefixesOf({ status, lanes }: Writes): (readonly Write[])[] {
  return lanes.reduce<(readonly Write[])[]>(
    (sets, lane) => sets.flatMap((set) => [set, ...lane.map((_, index) => [...set, ...lane.slice(0, index + 1)])]),
    [status],
  );
}
