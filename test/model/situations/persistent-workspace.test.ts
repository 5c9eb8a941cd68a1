import type { PersistentWorkspaceSpec } from "#api/kinds/persistent-workspace.ts";
import { workspaceFinalizer } from "#api/labels.ts";
import type { ObjectMeta } from "#api/meta.ts";
import { type Seen, workspaceObservers } from "#controllers/persistent-workspace/observe.ts";
import type { Pod } from "#kube/builtin.ts";
import { type PassTime, passTime } from "#kube/pass-time.ts";
import {
  type PersistentWorkspaceEvent as Event,
  persistentWorkspaceMachine,
} from "#machines/persistent-workspace/machine.ts";
import type { LoseReason, UnboundReason } from "#machines/persistent-workspace/status.ts";
import { timestamp } from "#util/time.ts";
import { observed, type Situation, testObservers } from "./situations.ts";

const now = Date.parse("2026-01-01T00:00:00Z");
const ago = (ms: number) => timestamp(now - ms);
const pod = (meta: Partial<ObjectMeta> = {}, phase: "Running" | "Pending" | "Failed" = "Running"): Pod => ({
  metadata: { name: "a", uid: "a-uid", ...meta },
  spec: { containers: [] },
  status: { phase, conditions: [{ type: "Ready", status: phase === "Running" ? "True" : "False" }] },
});

type Case = Situation<typeof persistentWorkspaceMachine, Seen & PassTime>;
type Status = Parameters<Case>[0];
type Expected = { readonly [Type in Event["type"]]?: Omit<Extract<Event, { type: Type }>, "type"> | false };
interface Given extends Partial<Seen> {
  readonly meta?: Partial<ObjectMeta>;
  readonly spec?: Partial<PersistentWorkspaceSpec>;
}

const bind = { runtime: "bash", pod: "a", podUID: "a-uid", path: "/workspace/persistent/w", finalizer: false, now };

/** By default, the Runtime has one ready Pod, and a Run has just ended. `false` removes an event of that default. */
function situation({ meta, spec, ...given }: Given, expected: Expected | ((status: Status) => Expected) = {}): Case {
  const metadata = { name: "w", uid: "w-uid", creationTimestamp: ago(119_999), ...meta };
  const seen = {
    workspace: { metadata, spec: { runtime: "bash", ...spec } },
    runtimeExists: true,
    candidates: [pod()],
    areOutdated: false,
    awaitsMorePods: () => false,
    podNamed: (name: string) => (name === "a" ? pod() : undefined),
    activeRuns: 0,
    lastCompletion: now - 999,
    usageDue: now,
    ...passTime(now),
    ...given,
  };
  return (status) => {
    const events = {
      BIND: bind,
      NOT_DELETED: {},
      POD_READY: { now },
      ...(typeof expected === "function" ? expected(status) : expected),
      ...(status.boundPod === undefined && { LOSE: false, USE: false, UNUSED: false }),
    };
    return {
      seen,
      reports: Object.entries<object | boolean>(events).flatMap(([type, facts]) =>
        typeof facts === "object" ? [{ type, ...facts } as Event] : [],
      ),
    };
  };
}

const noPod =
  (reason: UnboundReason, message: string) =>
  (status: Status): Expected => ({ BIND: false, WAIT: status.reason !== reason && { reason, message, now } });
const waits = (message: string): Expected => ({ BIND: false, WAIT: { reason: "NoReadyRuntimePods", message, now } });
const notReady: Expected = {
  POD_READY: false,
  POD_NOT_READY: { reason: "PodNotReady", message: "Pod a is not ready; its files are still there", now },
};
const lost = (found: Pod | undefined, reason: LoseReason, text: string, others: Expected = {}) =>
  situation({ podNamed: () => found }, { LOSE: { reason, message: `Pod a ${text}`, now }, ...others });
const finalizers = [workspaceFinalizer];
const withFinalizer = { BIND: { ...bind, finalizer: true }, FINALIZER_LEFT: {} };
const spec = { ttlSecondsAfterUnused: 0 };
const ttl = { ttlSeconds: 0, cleanupPolicy: "DeleteAfterTTL", activeRuns: 0, hasElapsed: true, now };

testObservers("persistent-workspace", {
  inputs: observed(persistentWorkspaceMachine, workspaceObservers, {
    "a ready Pod": situation({}),
    "several ready Pods": situation(
      { candidates: ["c", "e", "a", "d", "b"].map((name) => pod({ name })) },
      { BIND: { ...bind, pod: "a" } },
    ),
    "the finalizer is added": situation({ meta: { finalizers } }, withFinalizer),
    "no ready Pod": situation({ candidates: [] }, noPod("NoReadyRuntimePods", "Runtime bash has no ready Pod")),
    "no Runtime": situation(
      { candidates: [], runtimeExists: false },
      noPod("RuntimeNotFound", "there is no Runtime bash"),
    ),
    "outdated Pods": situation({ areOutdated: true }, waits("waiting for Runtime bash to replace its outdated Pods")),
    "outdated Pods for too long": situation({ areOutdated: true, meta: { creationTimestamp: ago(120_000) } }),
    "the pool is growing": situation(
      { awaitsMorePods: () => true },
      waits("other jobs fill the Pod for this workspace; waiting for Runtime bash to add Pods"),
    ),
    "its dedicated Pod is starting": situation(
      { candidates: [], progress: { hasFailed: false, message: "starting" } },
      waits("starting"),
    ),
    "its dedicated Pod cannot start": situation(
      { candidates: [], progress: { hasFailed: true, message: "no image" } },
      { ...waits("no image"), POD_FAILED: { message: "no image", now } },
    ),
    "a Run took its dedicated Pod": situation(
      { isTaken: () => true },
      { LOSE: { reason: "BoundPodReplaced", message: "an isolated Run took Pod a first", now } },
    ),
    deleted: situation(
      { spec, meta: { finalizers, deletionTimestamp: ago(0) } },
      { ...withFinalizer, DELETED: { now }, NOT_DELETED: false },
    ),
    "the TTL has not expired": situation(
      { spec: { ttlSecondsAfterUnused: 1 } },
      { TTL_SEEN: { ...ttl, ttlSeconds: 1, hasElapsed: false } },
    ),
    "the TTL has expired": situation({ spec }, { TTL_SEEN: ttl }),
    retained: situation(
      { spec: { ...spec, cleanupPolicy: "Retain" } },
      { TTL_SEEN: { ...ttl, cleanupPolicy: "Retain" } },
    ),
    "a Run is active": situation(
      { spec, activeRuns: 1, lastCompletion: undefined },
      { USE: { activeRuns: 1, now }, TTL_SEEN: { ...ttl, activeRuns: 1 } },
    ),
    "the count was just written": situation({ activeRuns: 2, usageDue: now + 1 }),
    "the last Run ended a second ago": situation({ lastCompletion: now - 1000 }, ({ activeRuns, lastUsedTime }) => ({
      UNUSED: (lastUsedTime === undefined || (activeRuns === 1 && lastUsedTime !== ago(0))) && {
        lastUsedTime: ago(1000),
        now,
      },
    })),
    "the Runs were deleted unnoticed": situation({ lastCompletion: undefined }, ({ activeRuns, lastUsedTime }) => ({
      UNUSED: activeRuns === 1 && lastUsedTime !== ago(0) && { lastUsedTime: ago(0), now },
    })),
    "the Pod is not ready": situation({ podNamed: () => pod({}, "Pending") }, notReady),
    "the Pod is deleted": lost(undefined, "BoundPodDeleted", "no longer exists", notReady),
    "the Pod has ended": lost(pod({}, "Failed"), "BoundPodFailed", "has ended", notReady),
    "the Pod is terminating": lost(pod({ deletionTimestamp: ago(0) }), "BoundPodDeleting", "is being deleted"),
    "the Pod is replaced": lost(
      pod({ uid: "other" }),
      "BoundPodReplaced",
      "was replaced by another Pod with the same name",
    ),
  }),
  impossible: { "a workspace that was never bound has no Pod to lose": /Pending DELETED; Released LOSE/ },
});
