import { defaultCallMs } from "#api/gateway/api.ts";
import type { Run } from "#api/kinds/run.ts";
import { wholeNumber } from "#api/kubernetes/quantity.ts";
import { isTree } from "#api/sources/folder.ts";
import type { Attempt, AttemptEffectDeps } from "#runtime/agent/attempts/attempt.ts";
import { sourceDirectory } from "#runtime/agent/attempts/prepare.ts";
import type { RunMode } from "#runtime/agent/attempts/run-mode.ts";
import type { Service } from "#runtime/agent/services/service.ts";
import { ServiceMode } from "#runtime/agent/services/service-mode.ts";
import { dependencyInstaller } from "#runtime/agent/workers/install.ts";
import { loadFailure } from "#runtime/agent/workers/load-failure.ts";
import { maxAnswerBytes, type WorkerPort } from "#runtime/agent/workers/worker-port.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { parseDuration } from "#util/duration.ts";
import { FunctionService } from "./function.ts";

const defaultParallelism = 4;
/** A request to a web application does not need a process, and a stream holds its slot for a long time. */
const defaultAppParallelism = 32;
const defaultQueueSize = 64;

type FunctionMode = NonNullable<NonNullable<Run["spec"]["mode"]>["function"]>;

export const functionMode = (
  context: AttemptEffectDeps,
  attempt: Attempt,
  mode: FunctionMode,
  workers: Promise<WorkerPort>,
): RunMode =>
  new ServiceMode(context, attempt, {
    timeouts: mode,
    // Calls end with the agent, and the executor may already reject new workers for the attempt.
    reopensToDrain: false,
    create: (base, changed) => createFunction({ ...context, workers }, attempt, mode, base, changed),
    failureOf: loadFailure,
  });

function createFunction(
  context: AttemptEffectDeps & { readonly workers: Promise<WorkerPort> },
  attempt: Attempt,
  mode: FunctionMode,
  base: ExecuteRequest,
  changed: () => void,
): FunctionService {
  const { clock, random, logger, executor, files } = context.deps;
  const { run, layout, log, id } = attempt;
  const { script: _, ...started } = base;
  const maxMemoryBytes = mode.workerMemory === undefined ? undefined : wholeNumber(mode.workerMemory);
  const installs = mode.installDependencies && isTree(run.spec.source);
  return new FunctionService({
    clock,
    random,
    logger,
    executor,
    files,
    port: context.workers,
    base: started,
    programs: layout.attemptDirectory,
    inputs: layout.inputs,
    log: log.open(id),
    mask: log.mask,
    directory: sourceDirectory(run.spec, layout),
    handler: mode.handler,
    maxAnswerBytes,
    ...(installs && { install: dependencyInstaller(context, attempt, started) }),
    settings: {
      parallelism: mode.parallelism ?? defaultParallelism,
      appParallelism: mode.parallelism ?? defaultAppParallelism,
      queueSize: mode.queueSize ?? defaultQueueSize,
      callMs: parseDuration(mode.callTimeout) ?? defaultCallMs,
      ...(mode.workerCalls !== undefined && { maxCalls: mode.workerCalls }),
      ...(maxMemoryBytes !== undefined && { maxMemoryBytes }),
    },
    changed,
  });
}

/** Returns the service if it is a function. */
export const functionOf = (service: Service | undefined): FunctionService | undefined =>
  service instanceof FunctionService ? service : undefined;
