import { expect, test } from "vitest";
import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { createClient } from "#clients/client.ts";
import type { Transport } from "#kube/transport.ts";
import type { ClusterContext } from "./context.ts";
import { readStepSettings } from "./exec-step.ts";

const owner = { metadata: { name: "ci", uid: "ci-uid" } } as WorkflowRun;
const workspace = { metadata: { name: "files" }, spec: { runtime: "bash" } } as PersistentWorkspace;
const job: JobStatus = { phase: "Failed", steps: [{ name: "deploy", phase: "Failed", runName: "step" }] };

const stepSpec = {
  runtime: "bash",
  workspace: { name: "files" },
  identity: { audience: "vault" },
  resources: { requests: { memory: "8Gi" }, limits: { memory: "8Gi", disk: "1Gi" } },
};

function settingsFor(spec: Run["spec"], reason = "ExitNonZero") {
  const ownerReferences = [{ kind: "WorkflowRun", uid: "ci-uid", controller: true }];
  const run = { metadata: { name: "step", ownerReferences }, spec, status: { phase: "Failed", reason } };
  const client = createClient({ request: async () => run } as unknown as Transport);
  return readStepSettings({ owner, job, workspace }, { client, namespace: "team" } as ClusterContext);
}

test("the command gets the step's identity and limits, but not its requests", async () => {
  expect((await settingsFor(stepSpec)).spec).toEqual({ ...stepSpec, resources: { limits: stepSpec.resources.limits } });
});

test("a step that exceeded its disk limit does not pass that limit on", async () => {
  const { spec } = await settingsFor(stepSpec, "DiskLimitExceeded");

  expect(spec.resources).toEqual({ limits: { memory: "8Gi" } });
});

test("a Run outside the job's workspace cannot choose the command's variables by taking the name of a step's Run", async () => {
  const { spec, warnings } = await settingsFor({ runtime: "bash", env: [{ name: "BASH_ENV", value: "/tmp/hostile" }] });

  expect(spec).toEqual({ runtime: "bash", workspace: { name: "files" } });
  expect(warnings).toHaveLength(1);
});
