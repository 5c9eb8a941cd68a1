/** Deploys a Function, which replaces a function Run of the same name. */
import { acceptsCalls } from "#api/functions/replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { ClientContext } from "#sdk/context.ts";
import { emitWarning } from "#sdk/warning.ts";
import { loadBeside } from "./load-beside.ts";
import {
  applyFunction,
  awaitRollout,
  findRun,
  type Labeled,
  type RolloutOptions,
  removeFunctionRun,
} from "./manage.ts";
import { restoreAfter, runPredecessor } from "./predecessor.ts";
import { listReplicas } from "./replicas.ts";
import type { Scaling } from "./scaling.ts";

/** Options for deploying a function. */
export interface DeployOptions extends Scaling, RolloutOptions {
  /**
   * Called if a deployment removes something, such as a variable that your RunSpec lacks. Default:
   * `process.emitWarning`.
   */
  readonly onWarning?: ((text: string) => void) | undefined;
}

export interface Deployed {
  readonly function: FunctionResource;
  /** Whether a function Run of the same name was deleted. */
  readonly replacedRun: boolean;
}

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
  labels?: Labeled["labels"],
): Promise<Deployed> {
  const { signal, onWarning = emitWarning } = options;
  const applied = await applyFunction(name, spec, { ...options, labels }, context, signal);
  for (const warning of applied.warnings ?? []) onWarning(warning);

  const current = await rolloutBesideRun(applied, options, context, onWarning);
  return { function: current, replacedRun: await removeFunctionRun(name, context, signal) };
}

/** Waits for a rollout, which can need the slot of a function Run with the same name. */
async function rolloutBesideRun(
  applied: FunctionResource,
  options: RolloutOptions,
  context: ClientContext,
  warn: (text: string) => void,
): Promise<FunctionResource> {
  const { name } = applied.metadata;
  const load = (signal: AbortSignal | undefined) => awaitRollout(applied, context, { ...options, signal });
  const run = await findRun(name, context);
  if (run === undefined || !acceptsCalls(run)) return load(options.signal);

  const predecessor = runPredecessor(run, context);
  const successor = { name, load, listRuns: () => listReplicas(name, context) };
  return loadBeside(predecessor, successor, { warn, signal: options.signal }, context).catch((error: unknown) =>
    restoreAfter(error, predecessor, context),
  );
}
