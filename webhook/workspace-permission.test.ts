import { expect, test } from "vitest";
import type { PersistentWorkspaceStatus } from "#api/kinds/persistent-workspace.ts";
import { MalformedAccessReviewError } from "#kube/access-review.ts";
import type { Requester } from "#kube/requester.ts";
import { failure, StatusError, TransportError } from "#kube/transport.ts";
import type { Lookups } from "./lookups.ts";
import { childMeta, controller, lookups, owner, run, workspace } from "./testing/objects.ts";
import { authorizeUse } from "./workspace-permission.ts";

const plain = { name: "shared", namespace: "n" };
const ann: Requester = { username: "ann", groups: ["devs"] };
const controllerUser: Requester = { username: controller };
const existing = async () => workspace(plain);
const allowed = async () => ({ allowed: true }) as const;
const denied = (why: string) => async () => ({ allowed: false, why }) as const;
const broken = (error: Error) => async (): Promise<never> => {
  throw error;
};

interface Case {
  readonly requester?: Requester | undefined;
  readonly run?: ReturnType<typeof run>;
  /** The allowed lookups. Any other lookup makes the verdict undecided. */
  readonly overrides: Partial<Lookups>;
  readonly want: "admitted" | "invalid" | "forbidden" | "undecided";
  readonly message?: string;
}

const child = () => run(childMeta("r"));
const jobs = async () => workspace(childMeta("shared"));
const live = async () => owner;

const cases: Record<string, Case> = {
  "P1: a request without a user is rejected without an access review": {
    requester: undefined,
    overrides: {},
    want: "undecided",
    message: "does not identify the user",
  },
  "P2: the referenced workspace must already exist": {
    overrides: { workspace: async () => undefined },
    want: "invalid",
    message: "there is no PersistentWorkspace shared in namespace n",
  },
  "P2: also for the controller": {
    requester: controllerUser,
    run: child(),
    overrides: { workspace: async () => undefined, workflowRun: live },
    want: "invalid",
  },
  "P3: the workspace and the Run must have the same Runtime": {
    run: run(plain, "python"),
    overrides: { workspace: existing },
    want: "invalid",
    message: "belongs to Runtime bash, but the Run specifies Runtime python",
  },
  "P3: also for the controller": {
    requester: controllerUser,
    run: run(childMeta("r"), "python"),
    overrides: { workspace: jobs, workflowRun: live },
    want: "invalid",
  },
  "P4: the controller's child Run in the workspace of its job needs no review": {
    requester: controllerUser,
    run: child(),
    overrides: { workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P4: the API server's cache is enough to admit, without further requests": {
    requester: controllerUser,
    run: child(),
    overrides: { recentWorkspace: jobs, recentWorkflowRun: live },
    want: "admitted",
  },
  "P4: a workspace that it does not remember yet is looked up as it is stored": {
    requester: controllerUser,
    run: child(),
    overrides: { recentWorkspace: async () => undefined, workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P4: a WorkflowRun that is not cached yet is read from storage": {
    requester: controllerUser,
    run: child(),
    overrides: { recentWorkflowRun: async () => undefined, workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P4: a recreated object with a stale cache entry is read from storage": {
    requester: controllerUser,
    run: child(),
    overrides: { recentWorkspace: existing, workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P6: the API server's cache is not used for other users": {
    overrides: { recentWorkspace: async () => undefined, workspace: existing, mayUse: allowed },
    want: "admitted",
  },
  "P5: the controller's child Run in the workspace of another job is denied without a review": {
    requester: controllerUser,
    run: run(childMeta("r", { job: "deploy" })),
    overrides: { workspace: jobs, workflowRun: live },
    want: "forbidden",
    message: "do not have the same",
  },
  "P5: the controller in a workspace of a user is denied without a review": {
    requester: controllerUser,
    run: child(),
    overrides: { workspace: existing, workflowRun: live },
    want: "forbidden",
    message: "the workspace is not controlled by a WorkflowRun",
  },
  "P5: a Run from the controller without a parent is denied without a review": {
    requester: controllerUser,
    overrides: { workspace: jobs },
    want: "forbidden",
    message: "the Run is not controlled by a WorkflowRun",
  },
  "P5: a stale reference of the controller is denied without a review": {
    requester: controllerUser,
    run: child(),
    overrides: { workspace: jobs, workflowRun: async () => undefined },
    want: "forbidden",
    message: "there is no WorkflowRun w with UID w-uid",
  },
  "P6: a user with the `use` permission is admitted": {
    overrides: { workspace: existing, mayUse: allowed },
    want: "admitted",
  },
  "P7: a user without it is denied, and the message names the permission": {
    overrides: { workspace: existing, mayUse: denied("no role binds ann") },
    want: "forbidden",
    message:
      'user "ann" may not use PersistentWorkspace shared in namespace n; this requires the verb "use" on persistentworkspaces/use: no role binds ann',
  },
  "P7: copied labels and owner references open no other path": {
    run: child(),
    overrides: { workspace: jobs, mayUse: denied("") },
    want: "forbidden",
  },
  "P6: with copied labels and owner references, only the permission counts": {
    run: child(),
    overrides: { workspace: jobs, mayUse: allowed },
    want: "admitted",
  },
  "P7: the controller's name with a suffix is a different user": {
    requester: { username: `${controller}x` },
    run: child(),
    overrides: { workspace: jobs, mayUse: denied("") },
    want: "forbidden",
  },
  "P7: the group of the controller is not the controller": {
    requester: { username: "ann", groups: [controller, "system:serviceaccounts:kruntimes"] },
    run: child(),
    overrides: { workspace: jobs, mayUse: denied("") },
    want: "forbidden",
  },
  "P8: an API server that cannot look up the workspace": {
    overrides: { workspace: broken(new StatusError(failure(500, "InternalError", "etcd is away"))) },
    want: "undecided",
    message: "etcd is away",
  },
  "P8: an API server that cannot look up the WorkflowRun": {
    requester: controllerUser,
    run: child(),
    overrides: { workspace: jobs, workflowRun: broken(new TransportError("connection reset")) },
    want: "undecided",
    message: "connection reset",
  },
  "P8: a review that fails": {
    overrides: {
      workspace: existing,
      mayUse: broken(new StatusError(failure(403, "Forbidden", "the webhook may not ask"))),
    },
    want: "undecided",
    message: "the webhook may not ask",
  },
  "P8: a review that takes too long": {
    overrides: { workspace: existing, mayUse: broken(new TransportError("no answer within 2000 ms")) },
    want: "undecided",
    message: "no answer within 2000 ms",
  },
  "P8: a review with a malformed response": {
    overrides: { workspace: existing, mayUse: broken(new MalformedAccessReviewError("no status")) },
    want: "undecided",
  },
  "P8: a workspace that cannot be read": {
    overrides: { workspace: async () => JSON.parse('{"metadata":{"name":"shared"}}') },
    want: "undecided",
  },
};

test.each(Object.entries(cases))("%s", async (_, testCase) => {
  const requester = "requester" in testCase ? testCase.requester : ann;
  const use = { namespace: "n", run: testCase.run ?? run(plain), requester };
  const verdict = await authorizeUse(use, lookups(testCase.overrides), controller);
  expect(verdict.kind, JSON.stringify(verdict)).toBe(testCase.want);
  if (testCase.message !== undefined)
    expect(JSON.stringify(verdict).replaceAll('\\"', '"')).toContain(testCase.message);
});

const bound = { boundPod: "p", boundPodUID: "u", runtime: "bash" };
const states: Record<string, Partial<ReturnType<typeof workspace>>> = {
  "without a status": {},
  Pending: { status: { phase: "Pending" } },
  Bound: { status: { phase: "Bound", ...bound } },
  Lost: { status: { phase: "Lost", ...bound } },
  Released: { status: { phase: "Released", ...bound } as PersistentWorkspaceStatus },
};

test.each(Object.entries(states))(
  "a workspace that is %s does not affect permission, so the Run is admitted and waits",
  async (_, change) => {
    for (const more of [{}, { deletionTimestamp: "2026-01-01T00:00:00Z" }]) {
      const found = lookups({ workspace: async () => workspace({ ...plain, ...more }, change), mayUse: allowed });
      expect(await authorizeUse({ namespace: "n", run: run(plain), requester: ann }, found, controller)).toMatchObject({
        kind: "admitted",
      });
    }
  },
);

test("the request's namespace is used, not the namespace in the Run", async () => {
  const requested: string[] = [];
  const found = lookups({
    workspace: async (namespace, name) => {
      requested.push(`workspace ${namespace}/${name}`);
      return workspace(plain);
    },
    mayUse: async (requester, namespace, name) => {
      requested.push(`${requester.username} ${namespace}/${name}`);
      return { allowed: true };
    },
  });
  await authorizeUse(
    { namespace: "n", run: run({ name: "r", namespace: "elsewhere" }), requester: ann },
    found,
    controller,
  );
  expect(requested).toEqual(["workspace n/shared", "ann n/shared"]);
});
