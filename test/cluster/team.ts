/** A namespace with a gate, a schedule, and users who have narrow roles. */
import { expect } from "vitest";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { actions, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { clientAs } from "./platform.ts";
import { adminClient, apply, until } from "./support.ts";

/** The resources that each user may write. Ann submits the run. Ann and Bo are in the group that may approve it. */
const roles = {
  ann: ["workflowruns", "workflowactions", "actions"],
  bo: ["workflowactions"],
  cy: ["workflowactions", "actions", "workflows"],
};
type User = keyof typeof roles;

const as = (user: User) => clientAs({ user, groups: [user === "cy" ? "staff" : "release"] });

async function grantRoles(namespace: string): Promise<void> {
  const apiGroup = "rbac.authorization.k8s.io";
  await apply(
    Object.entries(roles).flatMap(([name, resources]) => {
      const head = { apiVersion: `${apiGroup}/v1`, metadata: { name, namespace } };
      return [
        {
          ...head,
          kind: "Role",
          rules: [{ apiGroups: ["kruntimes.io"], resources, verbs: ["list", "create", "patch"] }],
        },
        {
          ...head,
          kind: "RoleBinding",
          subjects: [{ apiGroup, kind: "User", name }],
          roleRef: { apiGroup, kind: "Role", name },
        },
      ];
    }),
  );
  // The authorizer sees a new role after a short delay.
  await expect.poll(() => as("cy").of(actions).list({ namespace }), { timeout: 30_000 }).toBeDefined();
}

/** Creates the objects, and waits until the run `ship` has reached its gate. */
export async function createTeam(namespace: string) {
  const admin = adminClient();
  const named = (name: string) => ({ name, namespace });
  const jobs = (step: object) => ({ job: { "runs-on": "bash", steps: [{ name: "step", ...step }] } });
  const script = (run: string) => ({ steps: [{ name: "step", run }] });
  await grantRoles(namespace);
  for (const name of ["scheduled", "unused"])
    await admin.of(actions).create({ metadata: named(name), spec: script("true") });
  const specs = {
    called: { jobs: jobs({ uses: "scheduled" }) },
    nightly: { on: { schedule: [{ cron: "0 0 1 1 *", suspend: true }] }, jobs: { call: { uses: "called" } } },
    ship: {
      inputs: { version: { default: "1" }, github_server_url: { default: "https://github.example" } },
      jobs: jobs({ suspend: { approvers: { groups: ["release"], excludeSubmitter: true } } }),
    },
  };
  for (const [name, spec] of Object.entries(specs)) await admin.of(workflows).create({ metadata: named(name), spec });
  const workflowRef = { name: "ship" };
  const team = {
    as,
    submit: (name: string, annotations = {}) =>
      as("ann")
        .of(workflowRuns)
        .create({ metadata: { ...named(name), annotations }, spec: { workflowRef, inputs: { version: "1" } } }),
    untilJob: (phase: string, name = "ship") =>
      until(admin, workflowRuns, named(name), ({ status }) => status?.jobs?.job?.phase === phase),
    editAction: (user: User, name: string) =>
      as(user)
        .of(actions)
        .patch(named(name), { spec: script(`echo ${user}`) }),
    editCalledWorkflow: (user: User) =>
      as(user)
        .of(workflows)
        .patch(named("called"), { spec: { jobs: jobs({ run: "true" }) } }),
    /** Creates a WorkflowAction, and waits for its result. */
    async act(user: User, action: string, more: Partial<WorkflowActionSpec> = {}) {
      const { metadata } = await as(user)
        .of(workflowActions)
        .create({ metadata: { namespace, generateName: "act-" }, spec: { workflowRef, action, ...more } });
      return until(admin, workflowActions, metadata, ({ status }) => status?.completionTime !== undefined);
    },
  };
  await team.submit("ship");
  await team.untilJob("Suspended");
  return team;
}

export const otherServer = { retry: { inputs: { github_server_url: "https://other.example" } } };
