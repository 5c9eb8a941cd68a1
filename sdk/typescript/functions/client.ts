/** The methods for functions, which are the same with a kubeconfig and through the gateway. */

import type { LogLine } from "#api/gateway/tasks.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import type { LogItem } from "#api/logs/api.ts";
import { functions } from "#api/resources.ts";
import { listAll } from "#kube/client.ts";
import type { LogOptions } from "#sdk/cluster/handle.ts";
import type { ClientContext } from "#sdk/context.ts";
import { millisecondsOf } from "#sdk/durations.ts";
import { flatten } from "#sdk/logs/flatten.ts";
import { isFunctionName, readFunctionLog } from "#sdk/logs/function-log.ts";
import { logLineOf, logOptionNames } from "#sdk/logs/log-lines.ts";
import { fromStart } from "#sdk/logs/logs.ts";
import { rejectUnknownOptions } from "#sdk/options.ts";
import { readRunLog } from "#sdk/runs/handle.ts";
import { prepareSource } from "#sdk/source/source.ts";
import type { Route } from "../client-deps.ts";
import { throwCallError } from "./call-error.ts";
import { type CodeReader, type FunctionCode, functionCodeNames, specOfCode } from "./code.ts";
import { type DeployOptions, deployFunction } from "./deploy.ts";
import type { CallOptions, CallRoute } from "./functions.ts";
import { type FunctionInfo, functionInfoOf } from "./info.ts";
import { keptRuntime, withKeptSettings } from "./kept-settings.ts";
import {
  awaitRollout,
  deleteFunction,
  latestSpec,
  type RolloutOptions,
  rollbackFunction,
  scaleFunction,
} from "./manage.ts";
import type { Scaling } from "./scaling.ts";
import { callWithValue, streamValues } from "./values.ts";

/** Options for {@link FunctionClient.rollbackFunction}. */
export interface RollbackOptions extends RolloutOptions {
  /** The number of the revision to restore. Default: the newest earlier revision that was deployed successfully. */
  readonly revision?: number | undefined;
}

/** Deploys, calls and manages functions. A request that the cluster rejects throws a StatusError. */
export interface FunctionClient {
  /**
   * Deploys a file, a folder, a Git repository or the spec of a Run, and waits until the new code receives all calls.
   * The previous revision serves until then, and keeps serving if the new code cannot be loaded.
   *
   * A spec replaces all settings. A deployment of code keeps the `requests`, the variables that read a Secret or a
   * ConfigMap, and the fields that {@link FunctionCode} cannot set.
   *
   * @param options the options, or only the signal
   * @throws FunctionNotReadyError if the handler cannot be loaded, or its dependencies cannot be installed
   * @throws FunctionCodeError if the handler's file or its language cannot be determined
   */
  deployFunction(
    name: string,
    code: FunctionCode | RunSpec,
    options?: DeployOptions | AbortSignal,
  ): Promise<FunctionInfo>;
  /**
   * Calls a function. Bytes are sent unchanged, and any other input is sent as JSON. With a kubeconfig, the call goes
   * through the gateway if the client can reach it, and otherwise through the API server.
   *
   * @returns the parsed value for a JSON response, a string for text, an array if the handler yields JSON values, or
   * else bytes
   * @throws CallError if the call fails, with a `reason` such as `HandlerFailed`, `CallTimeout` or `TooManyCalls`
   * @throws FunctionAnswerError if the handler responds with an HTTP status of 400 or higher
   * @throws NoGatewayError if the cluster has neither a gateway nor the extension API
   */
  callFunction(name: string, input?: unknown, options?: CallOptions): Promise<unknown>;
  /** Calls a streaming function, and yields each item as it arrives. If you stop iterating, the call is cancelled. */
  streamFunction(name: string, input?: unknown, options?: CallOptions): AsyncGenerator<unknown>;
  /** Returns the current state of a Function, with its revision history. */
  getFunction(name: string): Promise<FunctionInfo>;
  /** Lists the Functions in the namespace. */
  listFunctions(): Promise<FunctionInfo[]>;
  /**
   * Changes the number of replicas, and waits until they are ready.
   *
   * @throws FunctionNotReadyError if the replicas of the latest revision fail
   */
  scaleFunction(name: string, options: DeployOptions): Promise<FunctionInfo>;
  /**
   * Deploys the code and the settings of an earlier revision again, and waits until they receive all calls.
   *
   * @throws FunctionNotReadyError if that revision can no longer be loaded
   */
  rollbackFunction(name: string, options?: RollbackOptions): Promise<FunctionInfo>;
  /** Deletes a function. Calls that are in progress finish first. */
  deleteFunction(name: string): Promise<void>;
  /**
   * Yields the merged logs of a function's replicas, and by default follows them until the function is deleted.
   *
   * @throws NoClusterError through the gateway, because logs require a kubeconfig
   */
  functionLogs(name: string, options?: LogOptions): AsyncIterable<LogLine>;
}

/** The requests that differ between the API server and the gateway. */
export interface FunctionBackend extends Pick<FunctionClient, "deleteFunction"> {
  getFunction(name: string): Promise<FunctionResource>;
  listFunctions(): Promise<FunctionResource[]>;
  /** Returns undefined if there is no such function. */
  latestSpec(name: string): Promise<RunSpec | undefined>;
  deploy(name: string, spec: RunSpec, options: DeployOptions): Promise<FunctionResource>;
  scale(name: string, scaling: Scaling): Promise<FunctionResource>;
  rollback(name: string, revision: number | undefined): Promise<FunctionResource>;
  awaitRollout(applied: FunctionResource, options: RolloutOptions): Promise<FunctionResource>;
}

export interface FunctionRoute extends Pick<Route, "logContext" | "upload"> {
  readonly functions: FunctionBackend;
  readonly calls: CallRoute;
}

const rolloutOptionNames = ["timeoutSeconds", "signal", "onChange"];
const deployOptionNames = ["replicas", "minReplicas", "maxReplicas", "onWarning", ...rolloutOptionNames];
const callOptionNames = ["id", "contentType", "accept", "signal"];

export function functionClient(route: FunctionRoute, namespace: string): FunctionClient {
  const { functions: backend, calls } = route;
  async function rollOut(options: RolloutOptions, change: () => Promise<FunctionResource>) {
    millisecondsOf(options, "timeout"); // an invalid option must not change the Function
    return functionInfoOf(await backend.awaitRollout(await change(), options));
  }

  return {
    getFunction: async (name) => functionInfoOf(await backend.getFunction(name)),
    listFunctions: async () => (await backend.listFunctions()).map(functionInfoOf),
    deleteFunction: backend.deleteFunction,
    async deployFunction(name, code, rawOptions = {}) {
      const options = rawOptions instanceof AbortSignal ? { signal: rawOptions } : rawOptions;
      rejectUnknownOptions(options, deployOptionNames);
      if ("from" in code) rejectUnknownOptions(code, functionCodeNames);

      const { signal } = options;
      signal?.throwIfAborted();
      millisecondsOf(options, "timeout");
      const reader: CodeReader = {
        read: async (path) => (await import("./code-files.ts")).readCode(path),
        store: (folder, runtime) => prepareSource(folder, route.upload(runtime), { ...(signal && { signal }) }),
      };
      if (!("from" in code)) return functionInfoOf(await backend.deploy(name, withRunDefaults(code), options));

      const before = await backend.latestSpec(name);
      const requested = await specOfCode({ ...code, runtime: code.runtime ?? keptRuntime(before) }, reader);
      const spec = withKeptSettings(requested, before, code.removeEnv ?? []);
      return functionInfoOf(await backend.deploy(name, spec, options));
    },
    async callFunction(name, input, options = {}) {
      rejectUnknownOptions(options, callOptionNames);
      return callWithValue(calls, { namespace, name }, input, options).catch(throwCallError);
    },
    async *streamFunction(name, input, options = {}) {
      rejectUnknownOptions(options, callOptionNames);
      try {
        yield* streamValues(calls, { namespace, name }, input, options);
      } catch (error) {
        throwCallError(error);
      }
    },
    async scaleFunction(name, options) {
      rejectUnknownOptions(options, deployOptionNames);
      return rollOut(options, () => backend.scale(name, options));
    },
    async rollbackFunction(name, options = {}) {
      rejectUnknownOptions(options, ["revision", ...rolloutOptionNames]);
      return rollOut(options, () => backend.rollback(name, options.revision));
    },
    async *functionLogs(name, options = {}) {
      rejectUnknownOptions(options, logOptionNames);
      for await (const item of readLog(name, route.logContext(), options)) yield logLineOf(item);
    },
  };
}

/** Yields the log of a Function or, if there is none, of the function Run that has this name. */
async function* readLog(name: string, context: ClientContext, options: LogOptions): AsyncGenerator<LogItem> {
  if (!(await isFunctionName(name, context))) return yield* readRunLog(name, context, options);

  const { follow = true, signal } = options;
  yield* flatten(readFunctionLog(name, { follow, cursor: fromStart }, context, signal), follow ? signal : undefined);
}

/** The caller passes the spec of a Run. Unlike a Function, a Run installs no dependencies by default. */
function withRunDefaults(spec: RunSpec): RunSpec {
  if (spec.mode?.function === undefined || spec.source?.repoURL === undefined) return spec;
  return { ...spec, mode: { ...spec.mode, function: { installDependencies: false, ...spec.mode.function } } };
}

export function apiServerBackend(context: ClientContext): FunctionBackend {
  const { client, namespace } = context;
  return {
    deploy: async (name, spec, options) => (await deployFunction(name, spec, options, context)).function,
    latestSpec: (name) => latestSpec(name, context),
    scale: (name, scaling) => scaleFunction(name, scaling, context),
    rollback: (name, revision) => rollbackFunction(name, revision, context),
    awaitRollout: (applied, options) => awaitRollout(applied, context, options),
    getFunction: (name) => client.of(functions).get({ name, namespace }),
    listFunctions: async () => [...(await listAll(client.of(functions), { namespace })).items],
    deleteFunction: (name) => deleteFunction(name, context),
  };
}
