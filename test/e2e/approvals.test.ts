/** Tests who may approve a gate, and who may change the code of a run or a schedule. disruption/webhook.test.ts covers an outage. */
import { beforeAll, expect, test } from "vitest";
import { workflowActions } from "#api/resources.ts";
import { installPlatform } from "#test/cluster/platform.ts";
import { testNamespace } from "#test/cluster/support.ts";
import { createTeam, otherServer } from "#test/cluster/team.ts";

beforeAll(() => installPlatform());

test("only a verified approver who did not submit the run opens the gate", async () => {
  await using namespace = await testNamespace("approvals");
  const team = await createTeam(namespace.name);
  const requester = { username: "bo", groups: ["release"] };
  const forged = await team.act("cy", "Resume", { requester });
  expect(forged).toMatchObject({
    spec: { requester: { username: "cy", groups: ["staff", "system:authenticated"] } },
    status: { reason: "ApprovalDenied" },
  });
  const patched = await team.as("cy").of(workflowActions).patch(forged.metadata, { spec: { requester } });
  expect(patched.spec).toEqual(forged.spec);
  expect((await team.act("ann", "Resume")).status?.message).toContain("ann submitted the run");
  await team.act("bo", "Resume");
  expect((await team.untilJob("Succeeded")).status).toMatchObject({
    jobs: { job: { steps: [{ gate: { approvedBy: "bo" } }] } },
    actionHistory: [{ action: "Resume", user: "bo" }],
  });
});

test("changing the code of a run or a schedule requires permission to create WorkflowRuns", async () => {
  await using namespace = await testNamespace("code-changes");
  const team = await createTeam(namespace.name);
  await team.act("bo", "Stop");
  await expect(team.act("bo", "Retry", otherServer)).rejects.toThrow(/github_server_url.*create workflowruns/);
  await team.act("bo", "Retry", { retry: { inputs: { version: "2" } } });
  await team.untilJob("Suspended");
  expect((await team.act("bo", "Resume")).status?.message).toContain("changed its inputs");
  await team.act("bo", "Stop");
  expect((await team.act("ann", "Retry", otherServer)).status?.phase).toBe("Succeeded");

  await expect(team.editAction("cy", "scheduled")).rejects.toThrow("scheduled Workflow nightly uses this Action");
  await expect(team.editCalledWorkflow("cy")).rejects.toThrow("scheduled Workflow nightly uses this Workflow");
  await team.editAction("cy", "unused");
  await team.editAction("ann", "scheduled");
});
