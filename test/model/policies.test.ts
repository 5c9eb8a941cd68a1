import { expect, test } from "vitest";
import { workspacePhases } from "#api/kinds/persistent-workspace.ts";
import { workflowActionPhases } from "#api/kinds/workflow-action.ts";
import { annotations, workspaceFinalizer } from "#api/labels.ts";
import { runPhases } from "#api/runs/phases.ts";
import { workflowRunPhases } from "#api/workflows/phases.ts";
import { CelError, evaluateCel } from "#apiserver/crd/cel.ts";
import { lifecycles } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { writerTables } from "#machines/lib/transition-table.ts";
import { admissionPolicies } from "#machines/policies/index.ts";

const users = {
  scheduler: "system:serviceaccount:kruntimes:scheduler",
  controller: "system:serviceaccount:kruntimes:controller",
  agent: "system:serviceaccount:default:runtime-bash",
} as const;

const kinds = [
  { statechart: "run", policy: "runs-status", phases: runPhases },
  { statechart: "persistent-workspace", policy: "persistentworkspaces-status", phases: workspacePhases },
  { statechart: "workflow-run", policy: "workflowruns-status", phases: workflowRunPhases },
  { statechart: "workflow-action", policy: "workflowactions-status", phases: workflowActionPhases },
] as const;

const policies = admissionPolicies({ ...users, release: { namespace: "kruntimes", name: "kruntimes" } });

interface Request {
  readonly username: string;
  readonly object: unknown;
  readonly oldObject: unknown;
  /** The Pod that the token is bound to. */
  readonly pod?: { readonly name: string; readonly uid: string };
  readonly override?: boolean;
}

interface Decision {
  /** The rejection messages. */
  readonly denied: readonly string[];
  /** The audit log annotations. Undefined if evaluation fails, which rejects the request. */
  readonly audited: readonly unknown[];
}

/** Evaluates a policy as an API server does. An evaluation error rejects the request. */
function review(name: string, { username, object, oldObject, pod, override = false }: Request): Decision {
  const policy = policies.find((policy) => policy.name === name);
  if (policy === undefined) throw new RangeError(name);

  const extra = pod && {
    "authentication.kubernetes.io/pod-name": [pod.name],
    "authentication.kubernetes.io/pod-uid": [pod.uid],
  };
  const request = { userInfo: { username, ...(extra && { extra }) } };
  const evaluate = (expression: string, variables: object): unknown => {
    try {
      return evaluateCel(expression, { request, object, oldObject, variables });
    } catch (error) {
      if (error instanceof CelError) return undefined;
      throw error;
    }
  };

  const variables: Record<string, unknown> = {};
  for (const { name: variable, expression } of policy.variables) {
    variables[variable] = variable === "override" ? override : evaluate(expression, variables);
  }

  return {
    denied: policy.validations
      .filter(({ expression }) => evaluate(expression, variables) !== true)
      .map(({ messageExpression }) => String(evaluate(messageExpression, variables))),
    audited: policy.auditAnnotations.map(({ valueExpression }) => evaluate(valueExpression, variables)),
  };
}

const denials = (name: string, request: Request) => review(name, request).denied;

const assigned = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1, attempt: 1 };
const own = { name: "p", uid: "u" };
const run = (phase: string, status: object = assigned) => ({ status: { phase, ...status } });

for (const { statechart, policy, phases } of kinds) {
  test(`for every pair of phases and every identity, the policy of ${statechart} matches the statechart`, () => {
    const machine = lifecycles.find(({ name }) => name === statechart)?.machine;
    if (machine === undefined) throw new RangeError(statechart);

    const tables = writerTables(describe(machine));
    let admitted = 0;
    for (const [writer, username] of Object.entries(users)) {
      for (const from of phases) {
        for (const to of phases) {
          const request = { username, object: run(to), oldObject: run(from), pod: own };
          const expected = tables[writer as keyof typeof users]?.moves[from]?.includes(to) ?? false;
          expect(denials(policy, request).length === 0, `${writer}: ${from} to ${to}`).toBe(expected);
          // An override admits everything, and marks would-be rejections in the audit log.
          expect(review(policy, { ...request, override: true })).toEqual({
            denied: [],
            audited: [expected ? "" : expect.stringMatching(` from ${from} to ${to}$`)],
          });
          if (expected) admitted++;
        }
      }
    }

    expect(admitted).toBeGreaterThan(phases.length);
  });
}

test("a rejected transition names the writer and both phases", () => {
  const request = { username: users.scheduler, object: run("Succeeded"), oldObject: run("Running") };
  expect(denials("runs-status", request)).toEqual([
    `${users.scheduler} (as scheduler) may not move this Run from Running to Succeeded; see docs/statecharts/run.md`,
  ]);
});

const claim = { object: run("Running"), oldObject: run("Scheduled") };
const onlyOwn =
  "an agent may only write the status of Runs that are assigned to its own Pod, and must use the token of that Pod; this Run is assigned to Pod p";

const fence: Record<string, { request: Omit<Request, "username">; denied: string[] }> = {
  "the agent of the Pod claims": { request: { ...claim, pod: own }, denied: [] },
  "the agent of another Pod does not": { request: { ...claim, pod: { name: "q", uid: "v" } }, denied: [onlyOwn] },
  "a token of an earlier Pod of the same name is stale": {
    request: { ...claim, pod: { name: "p", uid: "old" } },
    denied: [onlyOwn],
  },
  "a token that is bound to no Pod is worth nothing": { request: claim, denied: [onlyOwn] },
  "an unassigned Run has no agent": {
    request: { object: run("Pending", {}), oldObject: run("Pending", {}), pod: own },
    denied: [onlyOwn.replace("Pod p", "no Pod")],
  },
  "an agent hands back": {
    request: { object: run("Pending", { assignmentEpoch: 1 }), oldObject: run("Scheduled"), pod: own },
    denied: [],
  },
  "an agent cannot hand on to another Pod": {
    request: { object: run("Running", { ...assigned, assignedPod: "q" }), oldObject: run("Scheduled"), pod: own },
    denied: ["an agent may clear the assignment of a Run, but may not change it"],
  },
  "an agent cannot raise the epoch": {
    request: { object: run("Running", { ...assigned, assignmentEpoch: 2 }), oldObject: run("Scheduled"), pod: own },
    denied: ["an agent may clear the assignment of a Run, but may not change it"],
  },
  "a user with the override permission can do anything": { request: { ...claim, override: true }, denied: [] },
};

test.each(Object.entries(fence))("%s", (_, { request, denied }) => {
  expect(denials("runs-status", { username: users.agent, ...request })).toEqual(denied);
});

test("an override works on a phase that the statechart lacks, and is audited", () => {
  const request = { username: "somebody", object: run("Failed"), oldObject: run("Frozen"), override: true };
  expect(review("runs-status", request)).toEqual({
    denied: [],
    audited: ["Run from Frozen to Failed"],
  });
});

test("an override of the fence alone is audited too", () => {
  const request = { username: users.agent, ...claim, pod: { name: "q", uid: "v" }, override: true };
  expect(review("runs-status", request).audited).toEqual(["Run from Scheduled to Running"]);
});

const deleted = "2026-01-01T00:00:00Z";
const workspace = (metadata: object, change: object = {}) => ({
  metadata,
  spec: { runtime: "bash" },
  status: { phase: "Released", boundPod: "p", boundPodUID: "u" },
  ...change,
});
const before = workspace({
  deletionTimestamp: deleted,
  finalizers: ["a", workspaceFinalizer, "b"],
  labels: { x: "y" },
});
const after = workspace({ deletionTimestamp: deleted, finalizers: ["a", "b"], labels: { x: "y" } });
const onlyFinalizer = `an agent may only remove the finalizer ${workspaceFinalizer}, or set the annotation ${annotations.transferReport}`;
const onlyBound =
  "an agent may only change a workspace that is bound to its Pod and is being deleted, saved or restored; this workspace is bound to Pod p";
const edit = (metadata: object, change: object = {}) =>
  workspace({ deletionTimestamp: deleted, finalizers: ["a", "b"], labels: { x: "y" }, ...metadata }, change);

const saving = (metadata: object = {}) =>
  workspace(
    { finalizers: [workspaceFinalizer], ...metadata },
    { status: { phase: "Bound", boundPod: "p", boundPodUID: "u", save: { request: "r" } } },
  );
const report = { annotations: { [annotations.transferReport]: "{}" } };

const workspaceFence: Record<string, { request: Omit<Request, "username">; denied: string[] }> = {
  "the agent takes its finalizer away": { request: { object: after, oldObject: before, pod: own }, denied: [] },
  "the last finalizer is removed with the list": {
    request: {
      object: workspace({ deletionTimestamp: deleted }),
      oldObject: workspace({ deletionTimestamp: deleted, finalizers: [workspaceFinalizer] }),
      pod: own,
    },
    denied: [],
  },
  "the agent of another Pod does not": {
    request: { object: after, oldObject: before, pod: { name: "q", uid: "v" } },
    denied: [onlyBound],
  },
  "no one does while the workspace exists": {
    request: { object: workspace({}), oldObject: workspace({ finalizers: [workspaceFinalizer] }), pod: own },
    denied: [onlyBound, onlyFinalizer],
  },
  "the agent reports a save": { request: { object: saving(report), oldObject: saving(), pod: own }, denied: [] },
  "the agent of another Pod cannot report a save": {
    request: { object: saving(report), oldObject: saving(), pod: { name: "q", uid: "v" } },
    denied: [onlyBound],
  },
  "a save allows no other annotation": {
    request: { object: saving({ annotations: { a: "b" } }), oldObject: saving(), pod: own },
    denied: [onlyFinalizer],
  },
  "a save does not allow removing the finalizer": {
    request: { object: saving({ finalizers: [] }), oldObject: saving(), pod: own },
    denied: [onlyFinalizer],
  },
  "another finalizer stays": {
    request: { object: edit({ finalizers: ["a"] }), oldObject: before, pod: own },
    denied: [onlyFinalizer],
  },
  "labels stay": {
    request: { object: edit({ labels: { x: "z" } }), oldObject: before, pod: own },
    denied: [onlyFinalizer],
  },
  "annotations stay": {
    request: { object: edit({ annotations: { a: "b" } }), oldObject: before, pod: own },
    denied: [onlyFinalizer],
  },
  "owners stay": {
    request: { object: edit({ ownerReferences: [] }), oldObject: before, pod: own },
    denied: [onlyFinalizer],
  },
  "the spec stays": {
    request: { object: edit({}, { spec: { runtime: "other" } }), oldObject: before, pod: own },
    denied: [onlyFinalizer],
  },
};

test.each(Object.entries(workspaceFence))("for a workspace: %s", (_, { request, denied }) => {
  expect(denials("persistentworkspaces-agents", { username: users.agent, ...request })).toEqual(denied);
});

test.each(["scheduler", "controller"] as const)(
  "the %s may keep or remove status.endpoint, but not set it",
  (writer) => {
    const serving = (url: string) => run("Ready", { ...assigned, endpoint: { url, caBundle: "pem" } });
    const write = (object: object) =>
      denials("runs-status", { username: users[writer], object, oldObject: serving("a") });
    expect([write(serving("a")), write(run("Ready")), write(serving("b"))]).toEqual([
      [],
      [],
      ["only the agent may set status.endpoint"],
    ]);
  },
);
