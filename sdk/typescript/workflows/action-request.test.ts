/** Front ends must send a request, wait for its result, and never mistake silence for a result. */
import { afterEach, beforeEach, expect, test } from "vitest";
import type { WorkflowActionStatus } from "#api/kinds/workflow-action.ts";
import { workflowActions, workflowRuns } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { failure, StatusError, type Transport } from "#kube/transport.ts";
import { actionFailureReasons } from "#machines/workflow-action/machine.ts";
import type { Clock } from "#system/ports.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import {
  ActionError,
  type ActionRequest,
  actionErrorStatus,
  performAction,
  type RequestOptions,
  resultTimeoutMs,
} from "./action-request.ts";

const namespace = "default";
let plane: ControlPlane;
beforeEach(async () => {
  plane = new ControlPlane();
  await createRun();
});
afterEach(() => plane.stop());

const createRun = () => {
  const jobs = { a: { "runs-on": "bash", steps: [{ name: "one", run: "true" }] } };
  return plane.create(workflowRuns, { metadata: { name: "ci", namespace }, spec: { jobs } });
};

/** Creates a client whose API server forbids some requests. */
function client(forbids: (method: string, path: string) => boolean = () => false) {
  const line = memoryTransport(plane.api, plane.clock);
  const check = ({ method, path }: { method?: string; path: string }) => {
    if (forbids(method ?? "GET", path)) throw new StatusError(failure(403, "Forbidden", `may not ${method} ${path}`));
  };

  const guarded: Transport = {
    ...line,
    request: async (request) => {
      check(request);
      return line.request(request);
    },
    stream: async (request) => {
      check(request);
      return line.stream(request);
    },
  } as Transport;
  return createClient(guarded);
}

/** Performs an action, and advances time until it completes. */
async function perform(
  request: Partial<ActionRequest> = {},
  options: RequestOptions = {},
  as: ReturnType<typeof client> = client(),
) {
  const deps = { client: as, clock: plane.clock, random: seededRandom(2) };
  let isDone = false;
  const performing = performAction({ namespace, name: "ci", action: "Resume", ...request }, deps, options)
    .catch((error: unknown) => error)
    .finally(() => {
      isDone = true;
    });
  await plane.until(() => isDone, 120_000);
  const result = await performing;
  if (result instanceof Error && !(result instanceof ActionError)) throw result;
  return result as Awaited<ReturnType<typeof performAction>> | ActionError;
}

const only = async () => {
  const { items } = await plane.client.of(workflowActions).list({ namespace });
  expect(items).toHaveLength(1);
  if (items[0] === undefined) throw new Error("there is no action");
  return items[0];
};

async function reportResult(status: WorkflowActionStatus): Promise<void> {
  const live = await only();
  await plane.client.of(workflowActions).update({ ...live, status }, "status");
}

/** Sets the result when a client performs `verb` on actions, either before or after that request is handled. */
function reportsResultAt(verb: "get" | "watch", status: WorkflowActionStatus, delayMs: number): void {
  let wasRequested = false;
  plane.api.faults.onRequest = (request) => {
    if (wasRequested || !request.resource.startsWith("workflowactions.") || request.verb !== verb) return undefined;

    wasRequested = true;
    plane.clock.after(delayMs, () => void reportResult(status));
    return { kind: "delay", ms: 50 };
  };
}

const done: WorkflowActionStatus = { phase: "Succeeded", reason: "ActionApplied", message: "it goes on" };

test.each([
  ["before the first read", "get", 10],
  ["between the read and the watch", "watch", 10],
  ["while it is watched", "watch", 5000],
] as const)("receives a result that arrives %s", async (_, verb, delayMs) => {
  reportsResultAt(verb, done, delayMs);
  const startedAt = plane.clock.now();
  expect(await perform()).toMatchObject({ action: { status: done }, run: { metadata: { name: "ci" } } });
  expect(plane.clock.now() - startedAt).toBeLessThan(delayMs + 1000);
});

const wanted: Record<(typeof actionFailureReasons)[number], [string, number]> = {
  NothingToResume: ["InvalidArgument", 400],
  ApprovalDenied: ["PermissionDenied", 403],
  NothingToStop: ["InvalidArgument", 400],
  NothingToSkip: ["InvalidArgument", 400],
  WorkflowContinued: ["FailedPrecondition", 409],
  CleanupHasRun: ["FailedPrecondition", 409],
  CannotSkipJob: ["FailedPrecondition", 409],
  NothingToRetry: ["InvalidArgument", 400],
  InvalidNodeFieldSelector: ["InvalidArgument", 400],
  InvalidOutputParameters: ["InvalidArgument", 400],
  InvalidInputs: ["InvalidArgument", 400],
  UnsupportedAction: ["InvalidArgument", 400],
  WorkflowCompleted: ["FailedPrecondition", 409],
  WorkflowNotCompleted: ["FailedPrecondition", 409],
  CannotContinueJob: ["FailedPrecondition", 409],
  ArtifactMissing: ["FailedPrecondition", 409],
  ArtifactExpired: ["FailedPrecondition", 409],
  NameCollision: ["FailedPrecondition", 409],
  ChildRefused: ["FailedPrecondition", 409],
  WorkflowNotFound: ["NotFound", 404],
};

test.each(actionFailureReasons)(
  "a rejection with %s has its code, its reason and the action's name",
  async (reason) => {
    reportsResultAt("get", { phase: "Failed", reason, message: "no" }, 10);
    const rejected = await perform();
    const [code, status] = wanted[reason];
    expect(rejected).toMatchObject({
      name: "ActionError",
      code,
      reason,
      message: "no",
      action: expect.stringMatching(/^ci-/),
    });
    expect(actionErrorStatus[code as keyof typeof actionErrorStatus]).toBe(status);
  },
);

test("times out after 30 s without a result, naming the action and leaving it in place", async () => {
  const startedAt = plane.clock.now();
  const timedOut = await perform();
  expect(plane.clock.now() - startedAt).toBe(resultTimeoutMs);
  const { name } = (await only()).metadata;
  expect(timedOut).toMatchObject({ code: "DeadlineExceeded", action: name });
  expect((timedOut as ActionError).message).toContain(
    `WorkflowAction ${name} was accepted but not processed within 30 s`,
  );
  expect(actionErrorStatus.DeadlineExceeded).toBe(504);
});

test("a result leaves no pending timeout behind", async () => {
  const waiting = new Set<number>();
  const clock: Clock = {
    now: () => plane.clock.now(),
    monotonic: () => plane.clock.monotonic(),
    after(ms, fn) {
      const id = waiting.size === 0 ? 1 : Math.max(...waiting) + 1;
      waiting.add(id);
      const cancel = plane.clock.after(ms, () => {
        waiting.delete(id);
        fn();
      });
      return () => {
        waiting.delete(id);
        cancel();
      };
    },
  };
  reportsResultAt("get", done, 10);
  let isDone = false;
  const request = { namespace, name: "ci", action: "Resume" } as const;
  const performing = performAction(request, { client: client(), clock, random: seededRandom(2) }).finally(() => {
    isDone = true;
  });
  await plane.until(() => isDone, 120_000);
  await performing;
  expect(waiting.size).toBe(0);
});

test("a caller that aborts does not get a timeout error", async () => {
  const caller = new AbortController();
  plane.clock.after(2000, () => caller.abort());
  const aborted = await perform({}, { signal: caller.signal });
  expect(aborted).toMatchObject({ code: "Cancelled", action: (await only()).metadata.name });
});

test("the caller's deadline takes precedence and is reported as the caller's", async () => {
  const caller = new AbortController();
  plane.clock.after(2000, () => caller.abort(new DOMException("late", "TimeoutError")));
  const startedAt = plane.clock.now();
  const aborted = await perform({}, { signal: caller.signal });
  expect(plane.clock.now() - startedAt).toBe(2000);
  expect(aborted).toMatchObject({ code: "DeadlineExceeded", message: expect.stringContaining("your deadline") });
});

/** Deletes the action. */
const remove = () => void only().then(({ metadata }) => plane.client.of(workflowActions).delete(metadata));

test.each([
  ["while it is watched", () => plane.clock.after(1000, remove)],
  [
    "before it is first looked at",
    () => {
      plane.api.faults.onRequest = ({ verb, resource }) => {
        if (verb !== "get" || !resource.startsWith("workflowactions.")) return undefined;

        plane.api.faults.onRequest = undefined;
        remove();
        return { kind: "delay", ms: 50 };
      };
    },
  ],
])("an action that is deleted %s is reported as not found, by name", async (_, deletes) => {
  deletes();
  const deleted = await perform();
  expect(deleted).toMatchObject({ code: "NotFound", action: expect.stringMatching(/^ci-resume-/) });
  expect((deleted as ActionError).message).toContain(`WorkflowAction ${(deleted as ActionError).action} was deleted`);
});

test("a watch that keeps breaking delays the result but does not lose it", async () => {
  let remainingFailures = 3;
  plane.api.faults.onWatchEvent = () => (remainingFailures-- > 0 ? { disconnect: true } : undefined);
  const touch = async () => {
    const { metadata } = await only();
    await plane.client.of(workflowActions).patch(metadata, { metadata: { labels: { at: `${plane.clock.now()}` } } });
  };

  for (const at of [500, 1500, 2500]) plane.clock.after(at, () => void touch());
  plane.clock.after(10_000, () => void reportResult(done));
  expect(await perform()).toMatchObject({ action: { status: done } });
  expect(remainingFailures).toBeLessThanOrEqual(0);
});

test("the target is pinned, so a later run with the same name is not affected", async () => {
  const old = (await plane.find(workflowRuns, "ci"))?.metadata.uid;
  plane.api.faults.onRequest = ({ verb, resource }) => {
    if (verb !== "create" || !resource.startsWith("workflowactions.")) return undefined;

    void plane.client
      .of(workflowRuns)
      .delete({ name: "ci", namespace })
      .then(() => createRun());
    return { kind: "delay", ms: 50 };
  };

  await perform({}, { wait: false });
  expect((await only()).spec.workflowRef).toEqual({ name: "ci", uid: old });
  expect((await plane.find(workflowRuns, "ci"))?.metadata.uid).not.toBe(old);
});

test("a missing run is reported before anything is created", async () => {
  expect(await perform({ name: "absent" })).toMatchObject({ code: "NotFound", action: undefined });
  expect((await plane.client.of(workflowActions).list({ namespace })).items).toEqual([]);
});

const isRun = (path: string) => path.includes("/workflowruns");
const isAction = (path: string) => path.includes("/workflowactions");

test("a user who can only create actions can submit one, without pinning or waiting", async () => {
  const creator = client((method, path) => isRun(path) || (isAction(path) && method !== "POST"));
  expect(await perform({}, { wait: false }, creator)).toMatchObject({ action: { spec: { action: "Resume" } } });
  expect((await only()).spec.workflowRef).toEqual({ name: "ci" });
});

test("a user who cannot read the result gets an error that names the created action", async () => {
  const creator = client((method, path) => isAction(path) && method !== "POST");
  const unreadable = await perform({}, {}, creator);
  expect(unreadable).toMatchObject({ code: "PermissionDenied", action: (await only()).metadata.name });
  expect(actionErrorStatus.PermissionDenied).toBe(403);
});

test("a user who cannot read runs gets the result without the run", async () => {
  reportsResultAt("get", done, 10);
  const performed = await perform(
    {},
    {},
    client((_, path) => isRun(path)),
  );
  expect(performed).toMatchObject({ action: { status: done } });
  expect(performed).not.toHaveProperty("run");
});

test("on success, the run is read again and reflects the action", async () => {
  reportsResultAt("watch", done, 500);
  plane.clock.after(400, () => {
    void (async () => {
      const run = await plane.client.of(workflowRuns).get({ name: "ci", namespace });
      await plane.client.of(workflowRuns).patch(run.metadata, { metadata: { labels: { after: "it" } } });
    })();
  });
  expect(await perform()).toMatchObject({ run: { metadata: { labels: { after: "it" } } } });
});
