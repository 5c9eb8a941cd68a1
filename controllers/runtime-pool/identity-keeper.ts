import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { type KubeObject, keyOf, type New, objectKey } from "#api/meta.ts";
import { listOf, objectOf } from "#api/validation/pod-template.ts";
import { deleteObject } from "#controllers/decision-log/deletions.ts";
import { type ControllerDeps, controllerOf } from "#controllers/informers.ts";
import { clusterRoles, networkPolicies, podDisruptionBudgets, roleBindings, serviceAccounts } from "#kube/builtin.ts";
import { isTerminating } from "#kube/events.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { createInformer } from "#kube/informer.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isAlreadyExists, StatusError } from "#kube/transport.ts";
import { jsonEqual } from "#util/json.ts";
import {
  disruptionBudgetOf,
  heldBy,
  identityName,
  isLeftOver,
  networkPolicyOf,
  roleBindingOf,
  serviceAccountOf,
} from "./identity.ts";
import type { ClusterSettings } from "./on-cluster.ts";
import { isOrphanOf } from "./orphans.ts";
import { type Problem, problemRetryMs, rejectionProblem } from "./problem.ts";
import { staleAnnotations } from "./service-account-annotations.ts";

/** Reconciles the supporting objects that a Runtime's Pods need. */
export interface IdentityKeeper {
  start(signal: AbortSignal): void;
  /** Creates missing objects and restores changed objects. Reports the first rejection. */
  ensure(runtime: Runtime, signal: AbortSignal): Promise<Problem | undefined>;
  /**
   * Creates, restores or deletes the PodDisruptionBudget. Pods work without it, so its problem must not stop the pool.
   */
  ensureBudget(runtime: Runtime, signal: AbortSignal): Promise<Problem | undefined>;
  /**
   * Removes the objects that a deleted Runtime left behind. Call it after all of the Runtime's Pods are deleted.
   *
   * @param runtime the Runtime's key
   */
  release(runtime: string, signal: AbortSignal): Promise<void>;
}

/** @param wake called with a Runtime's key when one of its objects is changed or deleted */
export function createIdentityKeeper(
  deps: ControllerDeps,
  {
    agentRole,
    ...callers
  }: Pick<ClusterSettings, "agentRole" | "installation" | "hasHostNetworkCallers" | "metricsFrom">,
  wake: (runtime: string) => void,
): IdentityKeeper {
  const roles = createInformer(deps.client, clusterRoles, { ...deps, fieldSelector: `metadata.name=${agentRole}` });
  const part = <T extends KubeObject>(resource: ResourceType<T>, wanted: (runtime: Runtime) => New<NoInfer<T>>) =>
    createPart(deps, resource, (runtime) => heldBy(wanted(runtime), roles.get(agentRole)), { agentRole, wake });
  const required = [
    part(serviceAccounts, serviceAccountOf),
    part(roleBindings, (runtime) => roleBindingOf(runtime, agentRole)),
    part(networkPolicies, (runtime) => networkPolicyOf(runtime, callers)),
  ];
  const budget = part(podDisruptionBudgets, disruptionBudgetOf);
  const parts = [...required, budget];
  /** A busy pool has many passes per second, which must not all repeat a rejected request. */
  const rejections = new Map<string, { problem: Problem; version: string; retryAt: number }>();
  roles.onChange((old, next) => {
    if (old?.metadata.uid !== next?.metadata.uid) for (const managedPart of parts) managedPart.wakeAll();
  });
  return {
    start(signal) {
      for (const managedPart of [roles, ...parts]) managedPart.start(signal);
    },
    async ensure(runtime, signal) {
      await roles.whenSynced(signal);
      for (const managedPart of required) {
        const problem = await managedPart.ensure(runtime, signal);
        if (problem !== undefined) return problem;
      }

      return undefined;
    },
    async ensureBudget(runtime, signal) {
      const key = keyOf(runtime);
      const version = `${runtime.metadata.uid}/${runtime.metadata.generation}`;
      const last = rejections.get(key);
      if (last?.version === version && deps.clock.monotonic() < last.retryAt) return last.problem;

      rejections.delete(key);
      const isEnabled = runtime.spec.disruptionBudget?.enabled !== false;
      const write = isEnabled ? budget.ensure(runtime, signal) : budget.ensureAbsent(runtime, signal);
      const failure = await write.catch((error: unknown) => {
        // A policy's webhook can respond with any code, or be unavailable.
        if (!(error instanceof StatusError) || error.code === 404 || error.code === 409) throw error;
        return { message: `PodDisruptionBudget ${identityName(runtime.metadata.name)}: ${error.message}` };
      });
      if (failure === undefined) return undefined;

      const problem: Problem = {
        reason: "DisruptionBudgetRejected",
        message: failure.message + (isEnabled ? budgetAdvice : ""),
      };
      rejections.set(key, { problem, version, retryAt: deps.clock.monotonic() + problemRetryMs });
      return problem;
    },
    async release(runtime, signal) {
      rejections.delete(runtime);
      for (const managedPart of parts) await managedPart.release(runtime, signal);
    },
  };
}

const budgetAdvice =
  ". The Runtime works, but a node drain may evict busy Pods. To run without a budget, set spec.disruptionBudget.enabled to false";

/** Reconciles the supporting objects of one kind. */
interface Part extends Omit<IdentityKeeper, "ensureBudget"> {
  wakeAll(): void;
  /** Deletes the object if it belongs to the Runtime. */
  ensureAbsent(runtime: Runtime, signal: AbortSignal): Promise<undefined>;
}

function createPart<T extends KubeObject>(
  deps: ControllerDeps,
  resource: ResourceType<T>,
  wanted: (runtime: Runtime) => New<NoInfer<T>>,
  { agentRole, wake }: { readonly agentRole: string; readonly wake: (runtime: string) => void },
): Part {
  const api = deps.client.of(resource);
  const informer = createInformer(deps.client, resource, { ...deps, labelSelector: labels.runtime });
  informer.onChange((old, next) => wakeFor(next ?? old));

  function wakeFor(object: KubeObject | undefined): void {
    const runtime = object?.metadata.labels?.[labels.runtime];
    if (runtime !== undefined) wake(objectKey(object?.metadata.namespace, runtime));
  }

  /**
   * Leftover and orphaned objects are adopted, because Pods of an earlier Runtime with the same name may still need
   * them.
   */
  const belongsTo = (runtime: Runtime, live: T): boolean =>
    controllerOf(live).includes(runtime.metadata.uid) || isLeftOver(live, agentRole) || isOrphanOf(runtime, live);

  async function ensure(runtime: Runtime, signal: AbortSignal): Promise<Problem | undefined> {
    await informer.whenSynced(signal);
    const object = wanted(runtime);
    const live = informer.get(keyOf(object));
    if (live === undefined) {
      informer.noteWrite(await api.create(object));
      return undefined;
    }

    if (!belongsTo(runtime, live)) return collision(object);

    const stale = staleAnnotations(live, object);
    if (contains(live, object) && jsonEqual(peersOf(live), peersOf(object)) && Object.keys(stale).length === 0)
      return undefined;
    if (isReplaced(live, object)) {
      await remove(live, "it differs from what the Runtime needs, and must be created again");
      informer.noteWrite(await api.create(object));
    } else {
      informer.noteWrite(await api.patch(object.metadata, patchOf(object, live, stale)));
    }

    return undefined;
  }

  async function remove(live: T, reason: string): Promise<void> {
    await ignoreNotFound(deleteObject(deps, resource, live, { reason, ifUnchanged: true }));
    informer.noteDelete(live);
  }

  const collision = ({ metadata: { name } }: New<KubeObject>): Problem => ({
    reason: "NameCollision",
    message: `${resource.kind} ${name} does not belong to this Runtime; delete it, or give the Runtime another name${resource.kind === serviceAccounts.kind ? eksctlAdvice : ""}`,
  });

  return {
    start: (signal) => informer.start(signal),
    async ensureAbsent(runtime, signal) {
      await informer.whenSynced(signal);
      const live = informer.get(keyOf(wanted(runtime)));
      if (live !== undefined && belongsTo(runtime, live) && !live.metadata.deletionTimestamp)
        await remove(live, "the Runtime no longer needs it");
    },
    wakeAll() {
      for (const object of informer.values()) wakeFor(object);
    },
    async release(runtime, signal) {
      await informer.whenSynced(signal);
      const [namespace, name = ""] = runtime.split("/");
      const live = informer.get(objectKey(namespace, identityName(name)));
      if (live !== undefined && isLeftOver(live, agentRole) && !live.metadata.deletionTimestamp)
        await remove(live, "its Runtime was deleted");
    },
    async ensure(runtime, signal) {
      try {
        return await ensure(runtime, signal);
      } catch (error) {
        if (isTerminating(error)) return undefined;
        // The object is outside the watch, because it lacks the kruntimes label.
        if (isAlreadyExists(error)) return collision(wanted(runtime));

        const problem = rejectionProblem(error, "ObjectRefused", `${resource.kind} ${wanted(runtime).metadata.name}`);
        if (problem === undefined) throw error;
        return problem;
      }
    },
  };
}

const eksctlAdvice =
  ". If eksctl created the ServiceAccount, first copy its annotation eks.amazonaws.com/role-arn to spec.serviceAccount.annotations." +
  " Then delete the ServiceAccount with kubectl. In future, use eksctl create iamserviceaccount --role-only";

/** The peers of a NetworkPolicy must match exactly, because an additional field changes what they select. */
const peersOf = (object: object): unknown[] =>
  listOf(objectOf(objectOf(object).spec).ingress).map((rule) => listOf(objectOf(rule).from));

/** The role of a binding is immutable. */
const isReplaced = (live: object, wanted: object): boolean =>
  "roleRef" in live && "roleRef" in wanted && !contains(live.roleRef, wanted.roleRef);

function patchOf(object: New<KubeObject>, { metadata: { uid, resourceVersion } }: KubeObject, stale: object): object {
  const annotations = { ...object.metadata.annotations, ...stale };
  const metadata = {
    ...object.metadata,
    uid,
    resourceVersion,
    ...(Object.keys(annotations).length > 0 && { annotations }),
  };
  return { ...object, metadata };
}

/** Whether `live` contains everything in `wanted`. Fields that others added, such as defaults, are ignored. */
export function contains(live: unknown, wanted: unknown): boolean {
  if (typeof wanted !== "object" || wanted === null) return live === wanted;
  if (typeof live !== "object" || live === null) return false;
  if (Array.isArray(wanted)) {
    return Array.isArray(live) && live.length === wanted.length && wanted.every((item, i) => contains(live[i], item));
  }

  return Object.entries(wanted).every(([key, value]) => contains(Reflect.get(live, key), value));
}
