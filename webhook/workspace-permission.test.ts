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
const theController: Requester = { username: controller };
const there = async () => workspace(plain);
const allowed = async () => ({ allowed: true }) as const;
const denied = (why: string) => async () => ({ allowed: false, why }) as const;
const broken = (error: Error) => async (): Promise<never> => {
  throw error;
};

interface Case {
  readonly requester?: Requester | undefined;
  readonly run?: ReturnType<typeof run>;
  /** The allowed lookups. Any other lookup makes the verdict undecided. */
  readonly given: Partial<Lookups>;
  readonly want: "admitted" | "invalid" | "forbidden" | "undecided";
  readonly message?: string;
}

const child = () => run(childMeta("r"));
const jobs = async () => workspace(childMeta("shared"));
const live = async () => owner;

const cases: Record<string, Case> = {
  "P1: a request without a user is rejected without an access review": {
    requester: undefined,
    given: {},
    want: "undecided",
    message: "does not identify the user",
  },
  "P2: the referenced workspace must already exist": {
    given: { workspace: async () => undefined },
    want: "invalid",
    message: "there is no PersistentWorkspace shared in namespace n",
  },
  "P2: also for the controller": {
    requester: theController,
    run: child(),
    given: { workspace: async () => undefined, workflowRun: live },
    want: "invalid",
  },
  "P3: the workspace and the Run must have the same Runtime": {
    run: run(plain, "python"),
    given: { workspace: there },
    want: "invalid",
    message: "belongs to Runtime bash, but the Run specifies Runtime python",
  },
  "P3: also for the controller": {
    requester: theController,
    run: run(childMeta("r"), "python"),
    given: { workspace: jobs, workflowRun: live },
    want: "invalid",
  },
  "P4: the controller's child Run in the workspace of its job needs no review": {
    requester: theController,
    run: child(),
    given: { workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P4: what the API server remembers is enough for a yes, and nothing else is asked": {
    requester: theController,
    run: child(),
    given: { recentWorkspace: jobs, recentWorkflowRun: live },
    want: "admitted",
  },
  "P4: a workspace that it does not remember yet is looked up as it is stored": {
    requester: theController,
    run: child(),
    given: { recentWorkspace: async () => undefined, workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P4: so is a WorkflowRun that it does not remember yet": {
    requester: theController,
    run: child(),
    given: { recentWorkflowRun: async () => undefined, workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P4: and a namesake that it still remembers": {
    requester: theController,
    run: child(),
    given: { recentWorkspace: there, workspace: jobs, workflowRun: live },
    want: "admitted",
  },
  "P6: what the API server remembers is nothing for anybody else": {
    given: { recentWorkspace: async () => undefined, workspace: there, mayUse: allowed },
    want: "admitted",
  },
  "P5: the controller's child Run in the workspace of another job is denied without a review": {
    requester: theController,
    run: run(childMeta("r", { job: "deploy" })),
    given: { workspace: jobs, workflowRun: live },
    want: "forbidden",
    message: "do not have the same",
  },
  "P5: the controller in a workspace of a user is denied without a review": {
    requester: theController,
    run: child(),
    given: { workspace: there, workflowRun: live },
    want: "forbidden",
    message: "the workspace is not controlled by a WorkflowRun",
  },
  "P5: a Run from the controller without a parent is denied without a review": {
    requester: theController,
    given: { workspace: jobs },
    want: "forbidden",
    message: "the Run is not controlled by a WorkflowRun",
  },
  "P5: a stale reference of the controller is denied without a review": {
    requester: theController,
    run: child(),
    given: { workspace: jobs, workflowRun: async () => undefined },
    want: "forbidden",
    message: "there is no WorkflowRun w with UID w-uid",
  },
  "P6: a user with the `use` permission is admitted": {
    given: { workspace: there, mayUse: allowed },
    want: "admitted",
  },
  "P7: a user without it is denied, and the message names the permission": {
    given: { workspace: there, mayUse: denied("no role binds ann") },
    want: "forbidden",
    message:
      'user "ann" may not use PersistentWorkspace shared in namespace n; this requires the verb "use" on persistentworkspaces/use: no role binds ann',
  },
  "P7: copied labels and owner references open no other path": {
    run: child(),
    given: { workspace: jobs, mayUse: denied("") },
    want: "forbidden",
  },
  "P6: with copied labels and owner references, only the permission counts": {
    run: child(),
    given: { workspace: jobs, mayUse: allowed },
    want: "admitted",
  },
  "P7: the controller's name with a suffix is a different user": {
    requester: { username: `${controller}x` },
    run: child(),
    given: { workspace: jobs, mayUse: denied("") },
    want: "forbidden",
  },
  "P7: the group of the controller is not the controller": {
    requester: { username: "ann", groups: [controller, "system:serviceaccounts:kruntimes"] },
    run: child(),
    given: { workspace: jobs, mayUse: denied("") },
    want: "forbidden",
  },
  "P8: an API server that cannot look up the workspace": {
    given: { workspace: broken(new StatusError(failure(500, "InternalError", "etcd is away"))) },
    want: "undecided",
    message: "etcd is away",
  },
  "P8: an API server that cannot look up the WorkflowRun": {
    requester: theController,
    run: child(),
    given: { workspace: jobs, workflowRun: broken(new TransportError("connection reset")) },
    want: "undecided",
    message: "connection reset",
  },
  "P8: a review that fails": {
    given: { workspace: there, mayUse: broken(new StatusError(failure(403, "Forbidden", "the webhook may not ask"))) },
    want: "undecided",
    message: "the webhook may not ask",
  },
  "P8: a review that takes too long": {
    given: { workspace: there, mayUse: broken(new TransportError("no answer within 2000 ms")) },
    want: "undecided",
    message: "no answer within 2000 ms",
  },
  "P8: a review with a malformed answer": {
    given: { workspace: there, mayUse: broken(new MalformedAccessReviewError("no status")) },
    want: "undecided",
  },
  "P8: a workspace that cannot be read": {
    given: { workspace: async () => JSON.parse('{"metadata":{"name":"shared"}}') },
    want: "undecided",
  },
};

test.each(Object.entries(cases))("%s", async (_, given) => {
  const requester = "requester" in given ? given.requester : ann;
  const use = { namespace: "n", run: given.run ?? run(plain), requester };
  const verdict = await authorizeUse(use, lookups(given.given), controller);
  expect(verdict.kind, JSON.stringify(verdict)).toBe(given.want);
  if (given.message !== undefined) expect(JSON.stringify(verdict).replaceAll('\\"', '"')).toContain(given.message);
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
  const asked: string[] = [];
  const found = lookups({
    workspace: async (namespace, name) => {
      asked.push(`workspace ${namespace}/${name}`);
      return workspace(plain);
    },
    mayUse: async (requester, namespace, name) => {
      asked.push(`${requester.username} ${namespace}/${name}`);
      return { allowed: true };
    },
  });
  await authorizeUse(
    { namespace: "n", run: run({ name: "r", namespace: "elsewhere" }), requester: ann },
    found,
    controller,
  );
  expect(asked).toEqual(["workspace n/shared", "ann n/shared"]);
});
