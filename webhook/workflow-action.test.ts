import { expect, test } from "vitest";
import { parse } from "yaml";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { withUid } from "#kube/testing/with-uid.ts";
import { review } from "#test/support/admission.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import type { Lookups } from "./lookups.ts";
import { childMeta, controller, lookups } from "./testing/objects.ts";

const workflow: Workflow = {
  metadata: { uid: "uid", name: "ci", namespace: "n" },
  spec: parse(`
inputs: {version: {required: true}, github_server_url: {default: a}, count: {type: number}, level: {type: choice, options: [low, high]}}
jobs: {a: {runs-on: b, steps: [{name: s, run: x}]}}`),
};
const run: WorkflowRun = {
  metadata: { name: "w", namespace: "n", uid: "w-uid" },
  spec: { workflowRef: { name: "ci" }, inputs: { version: "1" } },
};
const inline: WorkflowRun = { ...run, spec: { jobs: workflow.spec.jobs } };
const child: WorkflowRun = { ...run, metadata: { ...childMeta("w"), uid: "w-uid" } };

const action = (inputs: object, more: object = {}): WorkflowAction => ({
  metadata: { uid: "uid", name: "r", namespace: "n" },
  spec: { workflowRef: { name: "w", ...more }, action: "Retry", retry: { inputs: { ...inputs } } },
});

const requester = { username: "operator" };

/** Returns the errors of an action on a run. By default, the run's Workflow is frozen. */
async function errors(object: WorkflowAction, target: WorkflowRun | undefined, isFrozen = true) {
  const deps = {
    controller,
    lookups: lookups({
      workflowRun: async () => target,
      mayStart: async () => ({ allowed: true }),
      snapshot: async () => (isFrozen ? withUid(buildTemplateSnapshot(run, workflow)) : undefined),
    }),
  };
  const verdict = await review(
    { operation: "CREATE", kind: "WorkflowAction", namespace: "n", object, requester },
    deps,
  );
  return verdict.kind === "invalid" ? verdict.errors.map(({ path, message }) => `${path}: ${message}`) : verdict.kind;
}

test("Retry inputs are validated against the run's frozen Workflow", async () => {
  expect(await errors(action({ count: "3", level: "high" }), run)).toBe("admitted");
  expect(await errors(action({ count: "x", level: "mid", other: 1 }), run)).toEqual([
    'spec.retry.inputs.other: Workflow "ci" has no input "other"',
    'spec.retry.inputs.count: "x" is not a number',
    'spec.retry.inputs.level: "mid" is not one of the options',
  ]);
  expect(await errors(action({ count: 1 }), inline)).toEqual([
    'spec.retry.inputs.count: WorkflowRun "w" defines its jobs inline, so it has no inputs',
  ]);
});

test("what cannot be known at admission is left to the controller", async () => {
  const invalid = action({ other: 1 });
  expect(await errors(invalid, undefined)).toBe("admitted");
  expect(await errors(invalid, run, false)).toBe("admitted");
  expect(await errors(invalid, child)).toBe("admitted");
  expect(await errors(action({ other: 1 }, { uid: "another" }), run)).toBe("admitted");
});

test("neither an update nor a Retry without inputs by a user who may create runs looks up the run", async () => {
  const deps = { controller, lookups: lookups({ mayStart: async () => ({ allowed: true }) }) };
  const admitted = { kind: "admitted" };
  const baseReview = { kind: "WorkflowAction", namespace: "n", requester } as const;
  expect(await review({ ...baseReview, operation: "CREATE", object: action({}) }, deps)).toMatchObject(admitted);
  const object = action({ other: 1 });
  expect(await review({ ...baseReview, operation: "UPDATE", object, oldObject: object }, deps)).toMatchObject(admitted);
});

const snapshot = withUid(buildTemplateSnapshot(run, workflow));
const unavailable = () => Promise.reject(new Error("unavailable"));
const missing = { workflowRun: async () => undefined, archivedRun: async () => undefined };
const archived = { ...missing, archivedRun: async () => ({ workflowRun: run, snapshot }) };
const code = { github_server_url: "b" };
const ordinary = { version: "2" };
const withServer = { ...run, spec: { ...run.spec, inputs: { ...ordinary, ...code } } };

test.each<[string, object, Partial<Lookups>, string]>([
  ["an ordinary input", ordinary, {}, "admitted"],
  ["an input that selects code", code, {}, "forbidden"],
  ["its default, which can override the run's event", { github_server_url: "a" }, {}, "forbidden"],
  ["the value that the run was given", code, { workflowRun: async () => withServer }, "admitted"],
  ["code, with permission to create runs", code, { mayStart: async () => ({ allowed: true }) }, "admitted"],
  ["code, while the permission cannot be checked", code, { mayStart: unavailable }, "undecided"],
  ["an ordinary input of an archived run", ordinary, archived, "admitted"],
  ["the code of an archived run", code, archived, "forbidden"],
  ["an input while the archive is unavailable", code, { ...missing, archivedRun: unavailable }, "undecided"],
  ["an input while the run cannot be read", ordinary, { workflowRun: unavailable }, "undecided"],
  ["an input while the snapshot cannot be read", code, { snapshot: unavailable }, "undecided"],
  ["an input of a run that may appear later", ordinary, missing, "forbidden"],
])("a Retry that sets %s", async (_, inputs, overrides, verdict) => {
  const found = lookups({
    workflowRun: async () => run,
    snapshot: async () => snapshot,
    mayStart: async () => ({ allowed: false, why: "" }),
    ...overrides,
  });
  const request = { operation: "CREATE", kind: "WorkflowAction", namespace: "n", requester } as const;
  const object = action(inputs, { uid: "w-uid" });
  expect((await review({ ...request, object }, { controller, lookups: found })).kind).toBe(verdict);
});

test("if the run cannot be read, the failurePolicy decides about the Retry of a user who may create runs", async () => {
  const found = lookups({ workflowRun: unavailable, mayStart: async () => ({ allowed: true }) });
  const request = { operation: "CREATE", kind: "WorkflowAction", namespace: "n", requester } as const;
  const reviewed = review({ ...request, object: action(code) }, { controller, lookups: found });
  await expect(reviewed).rejects.toThrow("unavailable");
});

test.each<[string, Lookups["mayStart"]]>([
  ["admitted", async () => ({ allowed: true })],
  ["forbidden", async () => ({ allowed: false, why: "no role" })],
  ["undecided", () => Promise.reject(new Error("no response"))],
])("a Skip is %s, according to the permission to create WorkflowRuns", async (kind, mayStart) => {
  const object = {
    ...action({}),
    spec: { workflowRef: { name: "w" }, action: "Skip", skip: { nodeFieldSelector: "job=a" } },
  };
  const request = { operation: "CREATE", kind: "WorkflowAction", namespace: "n", object, requester } as const;
  expect(await review(request, { controller, lookups: lookups({ mayStart }) })).toMatchObject({ kind });
});

const restrictedGate = "suspend: {approvers: {users: [ann]}}";
const gate = `gate: {steps: [{${restrictedGate}}]}`;
const byOutput = `gate: {needs: a, if: "jobs.a.outputs.risk == 'high'", steps: [{${restrictedGate}}]}`;

test.each<[string, string, "nothing" | "force" | "any input" | "any Retry"]>([
  ["has no condition", `${gate}, b: {needs: gate, if: inputs.force}`, "nothing"],
  ["has no approvers", "gate: {steps: [{if: inputs.force, suspend: {}}]}", "nothing"],
  [
    "is checked by a later job",
    `${gate}, b: {needs: gate, if: "always() && needs.gate.result == 'success'"}`,
    "nothing",
  ],
  ["has the input in its if", `gate: {steps: [{if: "!inputs.FORCE", ${restrictedGate}}]}`, "force"],
  [
    "reads it through env",
    `gate: {env: {F: "\${{ inputs.force }}"}, steps: [{if: env.F, ${restrictedGate}}]}`,
    "force",
  ],
  ["is in a tolerated job", `gate: {continue-on-error: "\${{ inputs.force }}", steps: [{${restrictedGate}}]}`, "force"],
  [
    "is in a matrix",
    `gate: {strategy: {matrix: "\${{ fromJSON(inputs.force) }}"}, steps: [{${restrictedGate}}]}`,
    "force",
  ],
  [
    "is in a called Workflow",
    'a: {uses: inner, with: {ask: "${{ inputs.force }}", v: "${{ inputs.version }}"}}',
    "force",
  ],
  ["a later step can pass", `gate: {steps: [{${restrictedGate}}, {if: success() || inputs.force, run: x}]}`, "force"],
  ["a later job can pass", `${gate}, b: {needs: gate, if: success() || inputs.force}`, "force"],
  [
    "an earlier job can skip",
    `a: {if: inputs.force}, gate: {needs: a, steps: [{${restrictedGate}}]}, b: {needs: gate, if: "!failure() && !cancelled()"}`,
    "force",
  ],
  [
    "is skipped with an earlier job, while another branch does the work",
    `a: {if: "!inputs.force"}, gate: {needs: a, steps: [{${restrictedGate}}]}, unasked: {if: inputs.force}`,
    "force",
  ],
  ["depends on an output", `a: {}, ${byOutput}`, "any input"],
  [
    "depends on an answer that anyone can give",
    `a: {steps: [{suspend: {outputs: {risk: {}}}}]}, ${byOutput}`,
    "any Retry",
  ],
  ["depends on the attempt", `gate: {steps: [{if: run.attempt == 1, ${restrictedGate}}]}`, "any Retry"],
])("the permission to retry a run with a gate that %s", async (_, jobs, restricted) => {
  const spec = parse(`{inputs: {version: {}, force: {}}, jobs: {${jobs}}}`);
  const inner = {
    metadata: { name: "inner", uid: "i" },
    spec: parse(`jobs: {a: {steps: [{if: inputs.ask, ${restrictedGate}}]}}`),
  };
  const found = lookups({
    workflowRun: async () => run,
    snapshot: async () =>
      withUid(buildTemplateSnapshot(run, { ...workflow, spec }, { workflows: [inner], actions: [] })),
    mayStart: async () => ({ allowed: false, why: "" }),
  });
  const request = { operation: "CREATE", kind: "WorkflowAction", namespace: "n", requester } as const;
  const verdicts = await Promise.all(
    [{ force: "yes" }, ordinary, {}].map((inputs) =>
      review({ ...request, object: action(inputs) }, { controller, lookups: found }),
    ),
  );
  const expected = {
    nothing: "admitted admitted admitted",
    force: "forbidden admitted admitted",
    "any input": "forbidden forbidden admitted",
    "any Retry": "forbidden forbidden forbidden",
  };
  expect(verdicts.map(({ kind }) => kind).join(" ")).toBe(expected[restricted]);
});
