/** Deploys a function as a Function where possible, and otherwise as a single Run. */
import type { FunctionResource } from "#api/kinds/function.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { functions } from "#api/resources.ts";
import { sleep } from "#kube/ports.ts";
import { isForbidden, isNotFound, isOverQuota } from "#kube/transport.ts";
import { withTimeout } from "#sdk/cluster/wait.ts";
import type { ClientContext } from "#sdk/context.ts";
import { createRun } from "#sdk/runs/runs.ts";
import { deployFunctionRun } from "./function-runs.ts";
import {
  applyFunction,
  awaitRollout,
  findFunction,
  ifVisible,
  type RolloutOptions,
  removeFunction,
  removeFunctionRun,
} from "./manage.ts";
import { listReplicas } from "./replicas.ts";
import { FunctionNotReadyError, rolloutTimedOut } from "./rollout.ts";
import { hasScaling, type Scaling } from "./scaling.ts";

/** How long the first replica waits for a slot before the function Run that it replaces is stopped. */
const slotWaitMs = 5000;

/** Options for deploying a function. */
export interface DeployOptions extends Scaling, RolloutOptions {}

/** The Function that was deployed, or the reason why a single Run was deployed instead. */
export type Deployed =
  | { readonly function: FunctionResource; readonly replacedRun: boolean }
  | { readonly singleRunBecause: string };

/**
 * Deploys a function, and waits until the new code receives all calls.
 *
 * @throws FunctionNotReadyError if the code cannot be loaded
 */
export async function deployFunction(
  name: string,
  spec: RunSpec,
  options: DeployOptions,
  context: ClientContext,
): Promise<Deployed> {
  const { signal } = options;
  // A caller who asks for replicas gets a Function or an error.
  const mayBeRun = !hasScaling(options);
  const obstacle = mayBeRun ? runOnlyFeature(name, spec) : undefined;
  if (obstacle !== undefined) return deploySingleRun(name, spec, obstacle, context, options);
  let applied: FunctionResource;
  try {
    applied = await applyFunction(name, spec, options, context, signal);
  } catch (error) {
    const why = mayBeRun ? whyUnavailable(error) : undefined;
    if (why === undefined || (await findFunction(name, context)) !== undefined) throw error;
    return deploySingleRun(name, spec, why, context, options);
  }
  const current = await rolloutBesideRun(applied, options, context);
  return { function: current, replacedRun: await removeFunctionRun(name, context, signal) };
}

/** Waits for a rollout. If the Runtime stays full, a function Run of the same name gives up its slot, and calls wait meanwhile. */
async function rolloutBesideRun(
  applied: FunctionResource,
  options: RolloutOptions,
  context: ClientContext,
): Promise<FunctionResource> {
  const { name } = applied.metadata;
  const over = new AbortController();
  const signal = AbortSignal.any([over.signal, ...(options.signal ? [options.signal] : [])]);
  async function freeSlot(): Promise<void> {
    for (;;) {
      await sleep(context.clock, slotWaitMs, signal);
      if (signal.aborted) return;
      const replicas = await ifVisible(listReplicas(name, context));
      if (replicas?.some(({ status }) => status?.reason === "InsufficientCapacity")) break;
    }
    await removeFunctionRun(name, context, signal);
  }
  // The rollout can succeed without this help, so an error here must not end the wait.
  freeSlot().catch(() => {});
  return awaitRollout(applied, context, { ...options, signal }).finally(() => over.abort());
}

/** Names what a Run supports and a Function does not. */
function runOnlyFeature(name: string, spec: RunSpec): string | undefined {
  if (name.length > 63 || name.includes(".")) return "the name of a Function has at most 63 characters and no dots";
  if (spec.mode?.function?.idleTimeoutSeconds !== undefined) return "a Function does not end when it is idle";
  const fields = ["workspace", "timeout", "termination", "retryPolicy", "ttlSecondsAfterFinished"] as const;
  const field = fields.find((one) => spec[one] !== undefined);
  return field && `a Function does not support ${field}`;
}

function whyUnavailable(error: unknown): string | undefined {
  if (isNotFound(error) && !error.status.details?.name) return "the cluster does not have the Function kind";
  const isDenied = isForbidden(error) && !isOverQuota(error) && error.status.details?.kind === functions.plural;
  return isDenied ? "you do not have permission to create Functions" : undefined;
}

async function deploySingleRun(
  name: string,
  spec: RunSpec,
  singleRunBecause: string,
  context: ClientContext,
  options: RolloutOptions,
): Promise<Deployed> {
  const { signal } = options;
  const replaced = await findFunction(name, context);
  if (replaced !== undefined) {
    // The cluster admits the Run only after the Function is deleted, so the spec is checked under another name.
    await createRun({ metadata: { generateName: "check-" }, spec }, context, { dryRun: "All" });
    await removeFunction(replaced, context, signal);
  }
  const { status } = await withTimeout(
    options,
    context.clock,
    (limited) => deployFunctionRun({ metadata: { name }, spec }, context, limited),
    () => Promise.reject(rolloutTimedOut(name, options.timeoutSeconds)),
  );
  if (status?.phase !== "Ready") throw new FunctionNotReadyError(name, status?.message, { run: name });
  return { singleRunBecause };
}
