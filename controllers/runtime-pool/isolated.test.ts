import { expect, test } from "vitest";
import { makePod, makeReplicaSet, makeRuntime, type PodOptions } from "#controllers/scheduler/testing/builders.ts";
import { isolatedTemplate, observeIsolated } from "./isolated.ts";
import { podTemplate } from "./pod-template.ts";

/** The time at which the builders make a Pod start draining. */
const start = "2026-01-01T00:00:00Z";

/** Builds a ReplicaSet whose name describes the state of its Pod. */
function one(name: string) {
  const options: PodOptions = { ready: !/starting|unready/.test(name), draining: name.includes("draining") };
  const made = makePod(name, options);
  const running = [{ name: "runtime", ready: false, restartCount: 0, state: { running: { startedAt: start } } }];
  const pod = { ...made, status: { ...made.status, containerStatuses: name === "starting" ? [] : running } };
  const pods = name === "unborn" ? [] : [{ pod, activeRuns: Number(name.includes("busy")), holdsWorkspace: false }];
  return { set: { ...makeReplicaSet(), metadata: { uid: "uid", name } }, isCurrent: !name.includes("old"), pods };
}

test.each<[string, string[], number, number, string[], number?]>([
  ["the warm ones are made, up to max", [], 5, 0, ["create", "create", "create"]],
  ["a Pod has its successor while its Run still runs", ["busy used"], 1, 0, ["create"]],
  ["busy ones count to max", ["busy", "busy", "busy"], 1, 0, []],
  ["a busy Pod stays, whatever else holds", ["busy old draining"], 0, 1e9, []],
  ["one that was used or is outdated is replaced", ["used", "old"], 1, 0, ["drain used", "drain old", "create"]],
  ["of too many the coldest go", ["unborn", "starting", "fresh"], 1, 0, ["drain starting", "remove unborn"]],
  ["a Pod that is done lingers", ["draining"], 0, 29_999, [], 1],
  ["and then goes", ["draining"], 0, 30_000, ["remove draining"]],
  ["one that is not ready has its time", ["unready"], 1, 119_000, [], 1000],
  ["and is replaced after it", ["unready"], 1, 120_000, ["drain unready", "create"]],
  ["an image may take as long as it takes", ["starting"], 1, 1e9, []],
])("%s", (_, names, wanted, afterMs, ...[changes, deadlineMs]) => {
  const plan = observeIsolated(
    { wanted, max: 3, wasUsed: ({ metadata }) => metadata.name.includes("used"), sets: names.map(one) },
    Date.parse(start) + afterMs,
  );
  const reported = plan.changes.map((change) =>
    change.kind === "create" ? "create" : `${change.kind} ${("pod" in change ? change.pod : change.set).metadata.name}`,
  );
  expect([reported, plan.nextDeadlineMs]).toEqual([changes, deadlineMs]);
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
  expect(JSON.stringify(pool)).toMatch(/--artifact-port.*claimName/);
  expect(JSON.stringify(spec)).not.toMatch(/--artifact-port|claimName/);
  expect(spec.runtimeClassName).toBe("gvisor");
  expect(metadata?.annotations).toMatchObject({ "eks.amazonaws.com/skip-containers": "runtime" });
});

test("the timeout of a Pod that was ready counts from when it became unready", () => {
  const set = one("unready");
  const lastTransitionTime = "2026-01-01T01:00:00Z";
  const conditions = [{ type: "Ready", status: "False" as const, lastTransitionTime }];
  const pods = set.pods.map(({ pod, ...use }) => ({ ...use, pod: { ...pod, status: { ...pod.status, conditions } } }));
  const seen = { wanted: 1, max: 3, wasUsed: () => false, sets: [{ ...set, pods }] };
  expect(observeIsolated(seen, Date.parse(lastTransitionTime))).toEqual({ changes: [], nextDeadlineMs: 120_000 });
});

test("an isolated Pod keeps the other volumes of its template", () => {
  const volume = { name: "models", persistentVolumeClaim: { claimName: "models" } };
  expect(isolatedTemplate({ spec: { containers: [], volumes: [volume] } }).spec.volumes).toContainEqual(volume);
});

test("the runtime container gets a directory of the workspace volume as /workspace, and with mountHome as /home", () => {
  const whole = { name: "workspace", mountPath: "/workspace" };
  const pool = { spec: { containers: [{ name: "runtime", volumeMounts: [whole] }, { name: "proxy" }] } };
  const mounts = [
    { ...whole, mountPath: "/krt-data" },
    { ...whole, subPath: "workspace" },
  ];
  expect(isolatedTemplate(pool).spec.containers[0]?.volumeMounts).toEqual(mounts);
  expect(isolatedTemplate(pool, true).spec.containers).toEqual([
    { name: "runtime", volumeMounts: [...mounts, { name: "workspace", mountPath: "/home", subPath: "home" }] },
    { name: "proxy" },
  ]);
});
