import { functionObservers } from "#add-ons/functions/controller/observe.ts";
import type { ObservedState } from "#add-ons/functions/controller/observed-state.ts";
import { replicaOf } from "#add-ons/functions/controller/replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { functionFinalizer, labels } from "#api/labels.ts";
import { revisionName } from "#api/names.ts";
import { functionMachine } from "#machines/function/machine.ts";
import { timestamp } from "#util/time.ts";
import { at } from "../samples/samples.ts";
import { observerSituations, type Situation, testObservers } from "./situations.ts";

const now = at(5);
const apiVersion = "kruntimes.io/v1alpha1";
const metadata = { name: "greet", uid: "uid", resourceVersion: "1" };
const upload = `sha256:${"0".repeat(64)}`;
const retiring = { termination: { mode: "Immediate" } } as const;

const run = (hash: string, index: number, phase?: RunStatus["phase"], spec = {}): Run => ({
  apiVersion,
  kind: "Run",
  metadata: { ...metadata, name: `greet-${index}`, labels: { [labels.functionRevision]: hash } },
  spec: { runtime: "bash", ...spec },
  ...(phase && { status: { phase } }),
});

function situation(
  overrides: { hash?: string; source?: object; meta?: object; runs?: Run[] },
  expected: { upload?: string; ready?: number[]; oldServing?: number; deleted?: true; unfinished?: number } = {},
): Situation<typeof functionMachine, ObservedState & { now: number }> {
  const { hash = "a", source, meta, runs = [] } = overrides;
  const { ready = [], oldServing = 0, deleted, unfinished, ...template } = expected;
  const spec = { template: { spec: { runtime: "bash", ...(source && { source }) } } };
  const owner: FunctionResource = { apiVersion, kind: "Function", metadata: { ...metadata, ...meta }, spec };
  const replicas = runs.map((run) => replicaOf(run, undefined));
  return () => ({
    observed: {
      owner,
      hash,
      replicas,
      desired: 2,
      openPods: () => [],
      isRuntimeGrowing: false,
      staysFull: () => false,
      hasCapacity: () => true,
      rejection: undefined,
      now,
    },
    reports: [
      ...(deleted ? [{ type: "DELETED" } as const] : []),
      { type: "TEMPLATE_SEEN", hash, name: revisionName(metadata, hash), ...template, now },
      { type: "REPLICAS_SEEN", desired: 2, ready, oldServing },
      ...(unfinished === undefined ? [] : [{ type: "FINALIZER_LEFT", unfinished } as const]),
    ],
  });
}

const loaded = [run("a", 6, "Ready"), run("a", 7, "Ready")];
const meta = { deletionTimestamp: timestamp(now), finalizers: [functionFinalizer] };

testObservers("function", {
  inputs: observerSituations(functionMachine, functionObservers, {
    "no replicas": situation({}),
    "another template, with an upload": situation({ hash: "b", source: { upload: { digest: upload } } }, { upload }),
    "an inline template": situation({ source: { inline: "true" } }),
    "replicas that are loading or retiring": situation({
      runs: [run("a", 6, "Running"), run("a", 7, "Ready", retiring)],
    }),
    "one of two replicas is ready": situation({ runs: [run("a", 6, "Ready")] }, { ready: [6] }),
    "an old replica is retiring, but still accepts calls": situation(
      { runs: [run("b", 1, "Ready", retiring), ...loaded] },
      { ready: [6, 7], oldServing: 1 },
    ),
    "no old replica accepts calls": situation(
      { runs: [run("b", 1, "Finalizing"), run("b", 2), ...loaded] },
      { ready: [6, 7] },
    ),
    "deleted, with a replica that is draining": situation(
      { meta, runs: [run("a", 1, "Finalizing")] },
      { deleted: true, unfinished: 1 },
    ),
    "deleted and drained": situation({ meta, runs: [run("a", 1, "Succeeded")] }, { deleted: true, unfinished: 0 }),
    "deleted, with another finalizer": situation(
      { meta: { ...meta, finalizers: ["example.com/keep"] } },
      { deleted: true },
    ),
  }),
});
