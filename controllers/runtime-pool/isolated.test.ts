import { expect, test } from "vitest";
import { annotations } from "#api/labels.ts";
import { makePod, makeReplicaSet, makeRuntime, type PodOptions } from "#controllers/scheduler/testing/builders.ts";
import { timed } from "#kube/testing/timed.ts";
import { observeIsolated, type PodRequest } from "./isolated.ts";
import { isolatedTemplate } from "./isolated-template.ts";
import { podTemplate } from "./pod-template.ts";

/** The time at which the builders make a Pod start draining. */
const start = "2026-01-01T00:00:00Z";

/** Builds a ReplicaSet whose name describes the state of its Pod. */
function isolatedSet(name: string) {
  const options: PodOptions = { ready: !/starting|unready/.test(name), draining: name.includes("draining") };
  const basePod = makePod(name, options);
  const running = [{ name: "runtime", ready: false, restartCount: 0, state: { running: { startedAt: start } } }];
  const pod = { ...basePod, status: { ...basePod.status, containerStatuses: name === "starting" ? [] : running } };
  const pods = name === "unborn" ? [] : [{ pod, activeRuns: Number(name.includes("busy")), holdsWorkspace: false }];
  const [, workspace] = /for (\w+)/.exec(name) ?? [];
  const metadata = { uid: "uid", name, ...(workspace && { annotations: { [annotations.reservedFor]: workspace } }) };
  return { set: { ...makeReplicaSet(), metadata }, isCurrent: !name.includes("old"), pods };
}

test.each<[string, string[], number, number, string[], number?]>([
  ["the warm ones are made, up to max", [], 5, 0, ["create", "create", "create"]],
  ["a Pod has its successor while its Run still runs", ["busy used"], 1, 0, ["create"]],
  ["busy ones count to max", ["busy", "busy", "busy"], 1, 0, []],
  ["a busy Pod stays, whatever else holds", ["busy old draining"], 0, 1e9, []],
  ["one that was used or is outdated is replaced", ["used", "old"], 1, 0, ["drain used", "drain old", "create"]],
  ["of too many the coldest go", ["unborn", "starting", "fresh"], 1, 0, ["drain starting", "remove unborn"]],
  ["a Pod that is done lingers", ["draining"], 0, 29_999, [], 1],
  ["and is then removed", ["draining"], 0, 30_000, ["remove draining"]],
  ["one that is not ready has its time", ["unready"], 1, 119_000, [], 1000],
  ["and is replaced after it", ["unready"], 1, 120_000, ["drain unready", "create"]],
  ["an image may take as long as it takes", ["starting"], 1, 1e9, []],
])("%s", (_, names, wanted, afterMs, ...[changes, deadlineMs]) => {
  const plan = timed(Date.parse(start) + afterMs, (time) =>
    observeIsolated(
      { wanted, max: 3, wasUsed: ({ metadata }) => metadata.name.includes("used"), sets: names.map(isolatedSet) },
      time,
    ),
  );
  const reported = plan.changes.map((change) =>
    change.kind === "create" ? "create" : `${change.kind} ${("pod" in change ? change.pod : change.set).metadata.name}`,
  );
  expect([reported, plan.nextDeadlineMs]).toEqual([changes, deadlineMs]);
});

const request = (uid: string, more: Partial<PodRequest> = {}): PodRequest => ({
  uid,
  isBound: false,
  hasContainers: false,
  runsAhead: 0,
  ...more,
});
const bound = request("w", { isBound: true });
const withContainers = request("w", { hasContainers: true });

test.each<[string, string[], PodRequest[], number, string[], number?]>([
  [
    "gets the warmest Pod, which is replaced",
    ["starting", "fresh"],
    [request("w")],
    2,
    ["reserve fresh for w", "create"],
  ],
  ["gets a new Pod if none is unused", [], [request("w")], 0, ["create for w"]],
  ["with containers never gets a warm Pod", ["fresh"], [withContainers], 1, ["create for w"]],
  [
    "with containers displaces a warm Pod",
    ["busy", "busy", "fresh"],
    [withContainers],
    1,
    ["create for w", "drain fresh"],
  ],
  ["waits at the maximum", ["busy", "busy", "for v"], [request("v"), request("w")], 1, []],
  ["leaves a Pod for a Run that has waited longer", ["fresh"], [request("w", { runsAhead: 1 })], 1, ["create for w"]],
  ["does not take the last slot from such a Run", ["busy", "busy"], [request("w", { runsAhead: 1 })], 1, ["create"]],
  ["keeps its Pod between Runs, also in a rollout or a drain", ["old draining for w"], [bound], 0, [], 1e9],
  ["is not bound to an outdated Pod", ["old for w"], [request("w")], 0, ["remove old for w"]],
  ["loses a Pod that stays unready", ["unready for w"], [bound], 0, ["remove unready for w"], 120_000],
  ["with containers decides how long they can take", ["unready for w"], [withContainers], 0, [], 1e9],
  ["that is deleted releases its Pod", ["for w"], [], 1, ["drain for w", "create"]],
  ["that is bound gets no second Pod", [], [bound], 0, []],
  [
    "gives way to a Run that took its Pod",
    ["busy used for w"],
    [request("w")],
    0,
    ["reserve busy used for w", "create for w"],
  ],
])("a workspace %s", (_, names, podRequests, wanted, ...[expected, afterMs = 0]) => {
  const wasUsed: (pod: { metadata: { name: string } }) => boolean = ({ metadata }) => metadata.name.includes("used");
  const { changes } = timed(Date.parse(start) + afterMs, (time) =>
    observeIsolated({ wanted, max: 3, wasUsed, podRequests, sets: names.map(isolatedSet) }, time),
  );
  const reported = changes.map((change) => {
    const workspace = change.kind === "create" ? change.reservedFor : change.kind === "reserve" && change.workspace;
    const subject = change.kind !== "create" && ("pod" in change ? change.pod : change.set).metadata.name;
    return [change.kind, subject, workspace && `for ${workspace}`].filter(Boolean).join(" ");
  });
  expect(reported).toEqual(expected);
});

test("an isolated Pod has its Runtime's sandbox, but not its claim, artifact port or cloud identity", () => {
  const runtime = makeRuntime();
  const template = { spec: { ...runtime.spec.template.spec, runtimeClassName: "gvisor" } };
  const shared = {
    workspace: { persistentVolumeClaim: { claimName: "all" } },
    artifactStore: { driver: "S3" as const, s3: { bucket: "b" } },
  };
  const pool = podTemplate({ ...runtime, spec: { ...shared, template } }, { image: "i", clusterUid: "c" });
  const { metadata, spec } = isolatedTemplate(pool);
  expect(JSON.stringify(pool)).toMatch(/claimName/);
  expect(JSON.stringify(spec)).not.toMatch(/claimName/);
  expect(spec.runtimeClassName).toBe("gvisor");
  expect(metadata?.annotations).toMatchObject({ "eks.amazonaws.com/skip-containers": "runtime" });
});

test("the timeout of a Pod that was ready counts from when it became unready", () => {
  const set = isolatedSet("unready");
  const lastTransitionTime = "2026-01-01T01:00:00Z";
  const conditions = [{ type: "Ready", status: "False" as const, lastTransitionTime }];
  const pods = set.pods.map(({ pod, ...use }) => ({ ...use, pod: { ...pod, status: { ...pod.status, conditions } } }));
  const observed = { wanted: 1, max: 3, wasUsed: () => false, sets: [{ ...set, pods }] };
  expect(timed(Date.parse(lastTransitionTime), (time) => observeIsolated(observed, time))).toEqual({
    changes: [],
    nextDeadlineMs: 120_000,
  });
});

test("an isolated Pod keeps the other volumes of its template", () => {
  const volume = { name: "models", persistentVolumeClaim: { claimName: "models" } };
  expect(isolatedTemplate({ spec: { containers: [], volumes: [volume] } }).spec.volumes).toContainEqual(volume);
});

test("the runtime container gets a directory of the workspace volume as /workspace, and with mountHome as /home", () => {
  const rootMount = { name: "workspace", mountPath: "/workspace" };
  const pool = { spec: { containers: [{ name: "runtime", volumeMounts: [rootMount] }, { name: "proxy" }] } };
  const mounts = [
    { ...rootMount, mountPath: "/krt-data" },
    { ...rootMount, subPath: "workspace" },
  ];
  expect(isolatedTemplate(pool).spec.containers[0]?.volumeMounts).toEqual(mounts);
  expect(isolatedTemplate(pool, true).spec.containers).toEqual([
    { name: "runtime", volumeMounts: [...mounts, { name: "workspace", mountPath: "/home", subPath: "home" }] },
    { name: "proxy" },
  ]);
});

test("a ReplicaSet that exceeds a quota tries again periodically, unless it has another change", () => {
  const failure = { type: "ReplicaFailure", status: "True" as const, message: "exceeded quota: q" };
  const status = { replicas: 0, conditions: [{ ...failure, lastTransitionTime: start }] };
  const plan = (name: string, podRequests: PodRequest[], afterMs: number) => {
    const sets = [{ set: { ...isolatedSet(name).set, status }, isCurrent: true, pods: [] }];
    const observed = { wanted: 1, max: 1, wasUsed: () => false, podRequests, sets };
    const { changes, nextDeadlineMs } = timed(Date.parse(start) + afterMs, (time) => observeIsolated(observed, time));
    return [changes.map(({ kind }) => kind), nextDeadlineMs];
  };

  expect(plan("for w", [request("w")], 4000)).toEqual([[], 6000]);
  expect(plan("for w", [request("w")], 10_000)).toEqual([["retry"], 10_000]);
  expect(plan("warm", [], 10_000)).toEqual([["retry"], 10_000]);
  expect(plan("warm", [request("w")], 10_000)).toEqual([["reserve"], undefined]);
});
