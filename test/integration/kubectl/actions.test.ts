/**
 * Tests WorkflowActions with only a real kubectl: every verb, their display, rejections, and how quickly results
 * appear.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { claim, defaultRuntime, workflowRun } from "#test/integration/support/cluster.ts";
import { KubectlCluster } from "./support/kubectl.ts";

let cluster: KubectlCluster;
const kubectl = (args: string | readonly string[], input?: string) => cluster.kubectl(args, input);

beforeAll(async () => {
  cluster = await KubectlCluster.start();
  await cluster.cluster.create(persistentVolumeClaims, claim);
  await cluster.cluster.create(runtimes, defaultRuntime());
  await cluster.cluster.ready("bash", 1);
});
afterAll(() => cluster?.stop());

const sleeping: JobSpec = { "runs-on": "bash", steps: [{ name: "sleep", run: "sleep 300" }] };
const gated: JobSpec = {
  "runs-on": "bash",
  steps: [
    { name: "approve", suspend: { outputs: { who: {} } } },
    { name: "go", run: 'echo "by=${{ steps.approve.outputs.who }}" >> "$KRUNTIME_OUTPUTS"' },
  ],
};

/** Builds an action's manifest. `spec` holds the fields other than the target. */
const manifest = (target: string, spec: string, metadata = `generateName: ${target}-`) => `
apiVersion: kruntimes.io/v1alpha1
kind: WorkflowAction
metadata: {${metadata}}
spec:
  workflowRef: {name: ${target}}
  ${spec}
`;

/** Creates an action, waits for its result, and returns it. */
async function createAction(target: string, spec: string) {
  const name = (await kubectl("create -o name -f -", manifest(target, spec))).trim();
  await kubectl(`wait ${name} --for=condition=Finished --timeout=20s`);
  const output = await kubectl(["get", name, "-o", "jsonpath={.status.phase} {.status.reason}: {.status.message}"]);
  return { name, output };
}

async function begin(name: string, job: JobSpec, phase: "Running" | "Suspended"): Promise<void> {
  await cluster.cluster.create(workflowRuns, workflowRun(name, { a: job }));
  await cluster.cluster.until(workflowRuns, name, ({ status }) => status?.jobs?.a?.phase === phase);
}

test("create and wait: every verb completes and has its effect on the run", async () => {
  await begin("ci", sleeping, "Running");
  const phase = () => kubectl(["get", "wfr/ci", "-o", "jsonpath={.status.phase} {.status.reason}"]);
  expect((await createAction("ci", "action: Suspend")).output).toBe(
    "Succeeded ActionApplied: WorkflowRun ci is suspended",
  );
  expect(await phase()).toBe("Suspended ");
  expect((await createAction("ci", "action: Resume")).output).toBe(
    "Succeeded ActionApplied: WorkflowRun ci was resumed",
  );
  expect(await phase()).toBe("Running ");
  expect((await createAction("ci", "action: Stop\n  stop: {message: wrong branch}")).output).toContain("is stopped");
  await kubectl("wait wfr/ci --for=condition=Finished --timeout=20s");
  expect(await phase()).toBe("Failed Stopped");
  expect((await createAction("ci", "action: Retry")).output).toContain(
    "WorkflowRun ci was restarted: 1 job will run again",
  );
  expect(await phase()).toBe("Running ");
  expect((await createAction("ci", "action: Terminate")).output).toContain("is terminated");
  await kubectl("wait wfr/ci --for=condition=Finished --timeout=20s");
  expect(await phase()).toBe("Failed Terminated");
  expect((await createAction("ci", "action: Stop")).output).toBe(
    "Failed WorkflowCompleted: WorkflowRun ci has ended as Failed (Terminated)",
  );
});

test("a gate is resumed with values that the other steps read", async () => {
  await begin("gate", gated, "Suspended");
  const selector = "nodeFieldSelector: name=a/approve";
  const without = await createAction("gate", `action: Resume\n  resume: {${selector}}`);
  expect(without.output).toContain(
    'Failed InvalidOutputParameters: gate a/approve requires a value for the output "who"',
  );
  const opened = await createAction("gate", `action: Resume\n  resume: {${selector}, outputParameters: {who: alice}}`);
  expect(opened.output).toContain("Succeeded ActionApplied: resumed a/approve");
  await kubectl("wait wfr/gate --for=condition=Succeeded --timeout=20s");
  expect(await kubectl("get wfr gate -o jsonpath={.status.jobs.a.steps[1].outputs.by}")).toBe("alice");
});

test("a Stop with a selector fails a gate with its message", async () => {
  await begin("declined", gated, "Suspended");
  await createAction("declined", "action: Stop\n  stop: {nodeFieldSelector: name=a/approve, message: not today}");
  await kubectl("wait wfr/declined --for=condition=Succeeded=False --timeout=20s");
  expect(await kubectl("get wfr declined -o jsonpath={.status.jobs.a.steps[0].message}")).toBe("not today");

  const selected = (selector: string) => kubectl(`get wfr -o name --field-selector metadata.name=declined,${selector}`);
  expect(await selected("status.phase=Failed")).toBe("workflowrun.kruntimes.io/declined\n");
  expect(await selected("status.phase=Running")).toBe("");
});

test("create and wait on a Resume with nothing suspended reports the error immediately", async () => {
  await begin("busy", sleeping, "Running");
  expect((await createAction("busy", "action: Resume")).output).toContain(
    "Failed NothingToResume: WorkflowRun busy is not suspended",
  );
  // A client that waits for success also learns the result immediately, from the condition.
  const name = (await kubectl("create -o name -f -", manifest("busy", "action: Resume"))).trim();
  expect(await kubectl(`wait ${name} --for=condition=Succeeded=False --timeout=5s`)).toContain("condition met");
});

test("get wfa shows target, action, phase and age, and wide output adds the reason", async () => {
  await createAction("nobody", "action: Stop");
  const table = async (args: string) =>
    (await kubectl(args))
      .trimEnd()
      .split("\n")
      .map((line) => line.trim().split(/ {2,}/));
  const [head, ...rows] = await table("get kwfa");
  expect(head).toEqual(["NAME", "TARGET", "ACTION", "PHASE", "AGE"]);
  const row = rows.find(([name]) => name?.startsWith("nobody-"));
  expect(row?.slice(1)).toEqual(["nobody", "Stop", "Failed", expect.stringMatching(/s$/)]);
  const [wide, ...more] = await table("get workflowactions -o wide");
  expect(wide).toEqual([...(head ?? []), "REASON", "MESSAGE"]);
  expect(more.find(([name]) => name?.startsWith("nobody-"))?.slice(5)).toEqual([
    "WorkflowNotFound",
    "there is no WorkflowRun nobody in this namespace",
  ]);
});

test("explain describes an action down to the parameters", async () => {
  const action = await kubectl("explain wfa.spec");
  for (const field of ["action\t<string> -required-", "resume\t<Object>", "retry\t<Object>", "stop\t<Object>"]) {
    expect(action).toContain(field);
  }

  expect(await kubectl("explain workflowactions.spec.resume.outputParameters")).toContain("outputs of the gate");
  expect(await kubectl("explain wfa.status.completionTime")).toContain("applied or rejected");
});

const rejections: Record<string, { spec: string; expectedMessage: string }> = {
  "parameters of two actions": {
    spec: "action: Stop\n  stop: {message: x}\n  resume: {nodeFieldSelector: type=Gate}",
    expectedMessage: 'spec.resume: Invalid value: "object": resume is only valid when action is Resume',
  },
  "parameters of another action": {
    spec: "action: Suspend\n  stop: {message: x}",
    expectedMessage: 'spec.stop: Invalid value: "object": stop is only valid when action is Stop',
  },
  "values for a gate without a selector": {
    spec: "action: Resume\n  resume: {outputParameters: {who: me}}",
    expectedMessage: 'spec.resume: Invalid value: "object": outputParameters requires nodeFieldSelector',
  },
  "an action that is no word": { spec: "action: stop it", expectedMessage: "spec.action" },
  "no action": { spec: "{}", expectedMessage: "spec.action: Required value" },
  "a typo": { spec: "action: Stop\n  stop: {mesage: x}", expectedMessage: 'unknown field "spec.stop.mesage"' },
};

test.each(Object.entries(rejections))("create rejects %s", async (_, { spec, expectedMessage }) => {
  expect(await cluster.failureOf("create -f -", manifest("ci", spec === "{}" ? "" : spec))).toContain(expectedMessage);
});

test("an action cannot be changed, but can be deleted", async () => {
  await kubectl("create -f -", manifest("later", "action: Stop", "name: fixed"));
  const change = (spec: object) => ["patch", "wfa", "fixed", "--type=merge", "-p", JSON.stringify({ spec })];
  expect(await cluster.failureOf(change({ action: "Terminate" }))).toContain(
    "spec.action: Forbidden: action cannot be changed",
  );
  expect(await cluster.failureOf(change({ workflowRef: { name: "ci" } }))).toContain("workflowRef cannot be changed");
  expect(await cluster.failureOf(change({ stop: { message: "x" } }))).toContain("stop cannot be changed");
  expect(await kubectl("label wfa fixed reviewed=yes")).toContain("labeled");
  expect(await kubectl("delete wfa fixed")).toContain('workflowaction.kruntimes.io "fixed" deleted');
});

test("an action with an unknown value is created, because other versions may know it, and gets a result", async () => {
  await begin("skipped", sleeping, "Running");
  expect((await createAction("skipped", "action: Rewind")).output).toBe(
    "Failed UnsupportedAction: this controller does not support the action Rewind",
  );
});
