/** Changes Functions through the API server. The CLI, the SDK, the console and the gateway share these operations. */
import { rollbackTarget } from "#api/functions/replicas.ts";
import type { FunctionResource, FunctionSpec, FunctionTemplate } from "#api/kinds/function.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { annotations } from "#api/labels.ts";
import { functions, runs } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { isBranchOrTag } from "#api/sources/git.ts";
import { controllerRevisions } from "#kube/builtin.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { pathOf } from "#kube/resource.ts";
import { failure, isAlreadyExists, isForbidden, isNotFound, StatusError } from "#kube/transport.ts";
import { DeletedError, watchObject } from "#kube/watch-object.ts";
import { withTimeout } from "#sdk/cluster/wait.ts";
import type { ClientContext } from "#sdk/context.ts";
import { requireRuntime } from "#sdk/runs/runs.ts";
import type { Clock } from "#system/ports.ts";
import { timestamp } from "#util/time.ts";
import { endFunctionRun, isFunction, requireFunctionRun } from "./function-runs.ts";
import { removalWarnings } from "./removals.ts";
import { isSettled, isSuperseded, requireRolledOut, rolloutTimedOut } from "./rollout.ts";
import { hasScaling, type Scaling, scaled } from "./scaling.ts";
import { revisionNumber } from "./summary.ts";

/** Options for waiting until a function is ready. */
export interface RolloutOptions {
  /**
   * How long to wait. After that, the method throws a FunctionNotReadyError, and the rollout continues. Default: no
   * limit.
   */
  readonly timeoutSeconds?: number | undefined;
  /** Aborting this signal stops waiting. The rollout continues. */
  readonly signal?: AbortSignal | undefined;
  /** Called with the Function while the client waits, for example to show `status.message`. */
  readonly onChange?: ((current: FunctionResource) => void) | undefined;
}

/** Labels to add to a function. */
export interface Labeled {
  readonly labels?: Readonly<Record<string, string>> | undefined;
}

type Scope = Pick<ClientContext, "client" | "namespace">;

/** Returns undefined if the object or its kind does not exist, or if the user has no permission to read it. */
export const ifVisible = <T>(reading: Promise<T>): Promise<T | undefined> =>
  ignoreNotFound(reading).catch((error: unknown) => (isForbidden(error) ? undefined : Promise.reject(error)));

export const findFunction = (name: string, { client, namespace }: Scope): Promise<FunctionResource | undefined> =>
  ifVisible(client.of(functions).get({ name, namespace }));

export const findRun = (name: string, { client, namespace }: Scope): Promise<Run | undefined> =>
  ifVisible(client.of(runs).get({ name, namespace }));

/** Returns the spec of the deployed revision, which differs from the template after a failed rollout. */
async function deployedSpec({ spec, status }: FunctionResource, { client, namespace }: Scope): Promise<RunSpec> {
  const older = status?.revisions?.find(
    ({ number }) => number === status.deployedRevision && number !== status.revision,
  );
  const stored = older && (await ifVisible(client.of(controllerRevisions).get({ name: older.name, namespace })));
  return ((stored?.data as FunctionTemplate | undefined) ?? spec.template).spec;
}

/** Returns the latest spec of a function, including changes that are not yet deployed. */
export async function latestSpec(name: string, scope: Scope): Promise<RunSpec | undefined> {
  const [found, run] = await Promise.all([findFunction(name, scope), findRun(name, scope)]);
  return templateOf(found) ?? (run && isFunction(run) ? run.spec : undefined);
}

/** A Function that is being deleted passes nothing on to its successor. */
export const templateOf = (found: FunctionResource | undefined): RunSpec | undefined =>
  found?.metadata.deletionTimestamp === undefined ? found?.spec.template.spec : undefined;

/** A Function that was just stored, with warnings about the settings that its new template removes. */
export type AppliedFunction = FunctionResource & { readonly warnings?: readonly string[] };

/**
 * Creates or updates a Function, without waiting for the rollout.
 *
 * @throws StatusError 404 if the Runtime does not exist, or 409 if a task or a session has the name
 */
export async function applyFunction(
  name: string,
  spec: RunSpec,
  { labels, ...scaling }: Scaling & Labeled,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<AppliedFunction> {
  const { client, namespace } = context;
  const [run] = await Promise.all([findRun(name, context), requireRuntime(spec.runtime, context)]);
  if (run !== undefined) requireFunctionRun(run);

  let previous = isTerminal(run?.status?.phase) ? undefined : run?.spec;
  async function write(): Promise<FunctionResource> {
    const before = await ignoreNotFound(client.of(functions).get({ name, namespace }));
    signal?.throwIfAborted();
    if (before !== undefined && before.metadata.deletionTimestamp === undefined) {
      previous ??= await deployedSpec(before, context);
      if (labels !== undefined) await client.of(functions).patch(before.metadata, { metadata: { labels } });
      return patchSpec(
        before,
        [
          { op: "add", path: "/spec/template/spec", value: spec },
          ...refetchPatch(before.spec, spec, context.clock),
          ...scalingPatch(before.spec, scaling),
        ],
        context,
      );
    }

    if (before !== undefined) await functionDeleted(before, context, signal);

    const created = {
      metadata: { name, namespace, ...(labels && { labels }) },
      spec: scaled({ template: { spec } }, scaling),
    };
    return client.of(functions).create(created, { fieldValidation: "Strict" });
  }

  const applied = await write().catch((error: unknown) => (isAlreadyExists(error) ? write() : Promise.reject(error)));
  // While the Function is not ready, a call would report the state of the finished Run.
  if (run !== undefined && isTerminal(run.status?.phase)) await endFunctionRun(run, context, signal);

  const warnings = removalWarnings(previous, applied.spec.template.spec);
  return { ...applied, ...(warnings.length > 0 && { warnings }) };
}

/** Changes the number of replicas, without waiting for them. */
export async function scaleFunction(name: string, scaling: Scaling, scope: Scope): Promise<FunctionResource> {
  if (!hasScaling(scaling)) {
    throw new StatusError(failure(400, "BadRequest", "to scale a function, set replicas, minReplicas or maxReplicas"));
  }

  const before = await scope.client.of(functions).get({ name, namespace: scope.namespace });
  return patchSpec(before, scalingPatch(before.spec, scaling), scope);
}

/**
 * Restores the template of an earlier revision, without waiting for the rollout.
 *
 * @param number by default, the newest earlier revision that was deployed successfully
 * @throws StatusError 409 if the Function has no such revision
 */
export async function rollbackFunction(
  name: string,
  number: number | undefined,
  scope: Scope,
): Promise<FunctionResource> {
  const { client, namespace } = scope;
  const before = await client.of(functions).get({ name, namespace });
  const target = rollbackTarget(before, number);
  if (target === undefined) {
    const wanted = number === undefined ? "earlier revision that was deployed" : `revision ${number}`;
    const availableRevisions = before.status?.revisions?.map(revisionNumber).join(", ") || "none";
    throw new StatusError(
      failure(409, "NoSuchRevision", `function ${name} has no ${wanted}; available revisions: ${availableRevisions}`),
    );
  }

  const { data } = await client.of(controllerRevisions).get({ name: target.name, namespace });
  return patchSpec(before, [{ op: "add", path: "/spec/template", value: data }], scope);
}

/**
 * Waits until the template of `applied` receives all calls.
 *
 * @throws FunctionNotReadyError, DeletedError, or the signal's reason
 */
export async function awaitRollout(
  applied: FunctionResource,
  context: ClientContext,
  options: RolloutOptions = {},
): Promise<FunctionResource> {
  return awaitRolloutInTime(applied, options, context.clock, {
    get: () => context.client.of(functions).get(applied.metadata),
    settled: async (signal) =>
      (await awaitSettled(applied, context, { ...options, signal })) ?? Promise.reject(signal?.reason),
  });
}

/** How a client reads a Function, and how it waits until a rollout has succeeded, has failed or was superseded. */
interface RolloutReader {
  get(): Promise<FunctionResource>;
  settled(signal: AbortSignal | undefined): Promise<FunctionResource>;
}

/** Waits for a rollout within the caller's time limit. @throws FunctionNotReadyError, or the signal's reason */
export async function awaitRolloutInTime(
  applied: FunctionResource,
  options: RolloutOptions,
  clock: Clock,
  { get, settled }: RolloutReader,
): Promise<FunctionResource> {
  const current = await withTimeout(options, clock, settled, async () => {
    const latest = await get();
    if (isSettled(latest) || isSuperseded(applied, latest)) return latest;
    throw rolloutTimedOut(applied.metadata.name, options.timeoutSeconds, latest.status?.message);
  });
  requireRolledOut(applied, current);
  return current;
}

/**
 * Waits until a rollout has succeeded, has failed or was superseded.
 * @returns undefined if the signal was aborted first
 */
export function awaitSettled(
  applied: FunctionResource,
  context: ClientContext,
  { signal, onChange }: RolloutOptions,
): Promise<FunctionResource | undefined> {
  const until = (current: FunctionResource) => isSettled(current) || isSuperseded(applied, current);
  return watchObject(
    functions,
    applied.metadata,
    { until, ...(signal && { signal }), ...(onChange && { onChange }) },
    context,
  );
}

/**
 * Drains and deletes the function Run that has this name, if there is one. That Run receives the calls until then, even
 * if a Function has the same name.
 *
 * @returns whether there was such a Run
 */
export async function removeFunctionRun(name: string, context: ClientContext, signal?: AbortSignal): Promise<boolean> {
  const run = await findRun(name, context);
  if (run === undefined || !isFunction(run)) return false;

  await endFunctionRun(run, context, signal);
  return true;
}

/**
 * Deletes the Function and the function Run that have this name. Calls that are in progress finish first.
 *
 * @throws StatusError 404 if neither exists
 */
export async function deleteFunction(name: string, context: ClientContext, signal?: AbortSignal): Promise<void> {
  const { client, namespace } = context;
  const found = await findFunction(name, context);
  if (found !== undefined) await removeFunction(found, context, signal);
  if ((await removeFunctionRun(name, context, signal)) || found !== undefined) return;

  // Reports why the Function could not be read.
  await client.of(functions).get({ name, namespace });
}

/** Deletes a Function, and waits until its replicas have finished their calls. */
export async function removeFunction(
  found: FunctionResource,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<void> {
  const { metadata } = found;
  await ignoreNotFound(context.client.of(functions).delete(metadata, { preconditions: { uid: metadata.uid } }));
  await functionDeleted(found, context, signal);
}

/** Waits until a Function no longer exists. @throws the signal's reason */
export async function functionDeleted(
  { metadata }: FunctionResource,
  context: ClientContext,
  signal?: AbortSignal,
): Promise<void> {
  const until = (current: FunctionResource) => current.metadata.uid !== metadata.uid;
  try {
    await watchObject(functions, metadata, { until, ...(signal && { signal }) }, context);
    signal?.throwIfAborted();
  } catch (error) {
    if (!(error instanceof DeletedError) && !isNotFound(error)) throw error;
  }
}

type PatchOperation = { readonly op: "add" | "remove"; readonly path: string; readonly value?: unknown };

/** A revision stays on one commit, so only a new revision fetches the latest commit of a branch. */
function refetchPatch({ template: { metadata } }: FunctionSpec, { source }: RunSpec, clock: Clock): PatchOperation[] {
  if (!isBranchOrTag(source)) return [];

  const value = {
    ...metadata,
    annotations: { ...metadata?.annotations, [annotations.deployedAt]: timestamp(clock.now()) },
  };
  return [{ op: "add", path: "/spec/template/metadata", value }];
}

function scalingPatch(spec: FunctionSpec, scaling: Scaling): PatchOperation[] {
  if (!hasScaling(scaling)) return [];

  const next = scaled(spec, scaling);
  return (["replicas", "autoscaling"] as const).flatMap((field): PatchOperation[] => {
    const path = `/spec/${field}`;
    if (next[field] !== undefined) return [{ op: "add", path, value: next[field] }];
    return spec[field] === undefined ? [] : [{ op: "remove", path }];
  });
}

/** An update would conflict with the status, which changes often while a Function has calls. */
function patchSpec(
  { metadata }: FunctionResource,
  body: readonly PatchOperation[],
  { client }: Scope,
): Promise<FunctionResource> {
  return client.transport.request({
    method: "PATCH",
    path: pathOf(functions, metadata),
    query: { fieldValidation: "Strict" },
    contentType: "application/json-patch+json",
    body,
  });
}
