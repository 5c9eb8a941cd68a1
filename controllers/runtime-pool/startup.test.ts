import { expect, test } from "vitest";
import type { Runtime } from "#api/kinds/runtime.ts";
import { annotations, labels } from "#api/labels.ts";
import type { Pod } from "#kube/builtin.ts";
import { timed } from "#kube/testing/timed.ts";
import { timestamp } from "#util/time.ts";
import { observeStartup } from "./startup.ts";

const start = Date.parse("2026-01-01T00:00:00Z");
const runtime: Runtime = {
  metadata: { uid: "uid", name: "bash", namespace: "n" },
  spec: { template: { spec: { containers: [{ name: "runtime" }] } } },
};
const condition = (type: string, status: "True" | "False", seconds = 0) => ({
  type,
  status,
  lastTransitionTime: timestamp(start + seconds * 1000),
});
const isolated = { labels: { [labels.isolation]: "Pod" } };

const pod = (status: NonNullable<Pod["status"]>, metadata: object = isolated): Pod => ({
  metadata: { uid: "uid", name: "p", namespace: "n", ...metadata },
  spec: { containers: [], nodeName: "node1", runtimeClassName: "gvisor" },
  status,
});
const running = (isAgentReady: boolean, ready = condition("Ready", "False")) => ({
  conditions: [ready],
  initContainerStatuses: [{ name: "runtimed", ready: isAgentReady, restartCount: 0 }],
  containerStatuses: [
    { name: "runtime", ready: true, restartCount: 0, state: { running: { startedAt: timestamp(start) } } },
  ],
});
const at = (seconds: number, pods: readonly Pod[], { owner = runtime, isUsed = false } = {}) =>
  timed(start + seconds * 1000, (time) => observeStartup(owner, pods, () => isUsed, time));

test("an agent that does not become ready is reported after a minute, in isolated and shared Pods", () => {
  for (const metadata of [isolated, {}]) {
    const pods = [pod(running(false), metadata)];
    expect(at(59, pods)).toEqual({ problem: undefined, nextDeadlineMs: 1000 });
    expect(at(60, pods).problem).toEqual({
      reason: "PodsFailing",
      message: expect.stringMatching(
        /^Pod p did not become ready .* the executor .* kubectl logs -n n p --all-containers$/,
      ),
    });
  }
});

test("a Pod without a sandbox is reported with its node and RuntimeClass", () => {
  const { problem } = at(60, [pod({ conditions: [condition("PodReadyToStartContainers", "False")] })]);
  expect(problem?.message).toMatch(/node node1 has not started .* the handler of RuntimeClass "gvisor"/);
});

test("a failing probe of the template is reported only in an isolated Pod, shortly before it is replaced", () => {
  expect(at(109, [pod(running(true))]).problem).toBeUndefined();
  expect(at(110, [pod(running(true))]).problem?.message).toContain("a readiness check does not pass");
  expect(at(3600, [pod(running(true), {})]).problem).toBeUndefined();
});

test("a Pod that is used, draining, was ready before or is pulling its image is not a problem", () => {
  const none = { problem: undefined, nextDeadlineMs: undefined };
  const draining = { ...isolated, annotations: { [annotations.draining]: timestamp(start) } };
  expect(at(3600, [pod(running(false))], { isUsed: true })).toEqual(none);
  expect(at(3600, [pod(running(false), draining)])).toEqual(none);
  expect(at(3600, [pod(running(false, condition("Ready", "False", 5)))])).toEqual(none);
  expect(at(3600, [pod({ conditions: [condition("PodReadyToStartContainers", "True")] })])).toEqual(none);
});

test("the problem lasts while isolated Pods are replaced, until one is ready or none is needed", () => {
  const degraded = { ...condition("Degraded", "True"), reason: "PodsFailing", message: "the earlier cause" };
  const degradedRuntime = { ...runtime, status: { conditions: [degraded] } };
  const replacement = pod(running(false));
  expect(at(1, [replacement], { owner: degradedRuntime }).problem?.message).toBe("the earlier cause");
  expect(
    at(1, [replacement, pod(running(true, condition("Ready", "True")))], { owner: degradedRuntime }).problem,
  ).toBeUndefined();
  // The replacement is created a moment after the old Pod is drained.
  const drained = pod(running(false), { ...isolated, annotations: { [annotations.draining]: timestamp(start) } });
  expect(at(120, [drained], { owner: degradedRuntime }).problem?.message).toBe("the earlier cause");
  expect(at(1, [], { owner: degradedRuntime }).problem).toBeUndefined();
});
