import { Type } from "@sinclair/typebox";
import { type AgentPod, servingAgent } from "#agent-link/port.ts";
import { acceptsCalls, controllingFunction } from "#api/functions/replicas.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run, RunSpec } from "#api/kinds/run.ts";
import { group } from "#api/labels.ts";
import { type Condition, objectKey } from "#api/meta.ts";
import { functions, runs } from "#api/resources.ts";
import { type Infer, Model, Text } from "#api/schema/contract.ts";
import { Time } from "#api/schema/kind.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { createInformer, type Informer } from "#kube/informer.ts";
import type { Client, KubeDeps } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { parseDuration } from "#util/duration.ts";

/** The endpoint at which a function Run accepts calls. */
export interface FunctionEndpoint {
  readonly runUid: string;
  readonly agent: AgentPod;
  /** The Run's `callTimeout` in milliseconds, if it sets one. */
  readonly callMs?: number | undefined;
}

/** Where the calls to a name go. */
export type CallTarget =
  | {
      readonly kind: "Run";
      readonly endpoints: readonly FunctionEndpoint[];
      /** Whether a Function with the same name takes over when this Run ends. */
      readonly hasSuccessor: boolean;
    }
  | { readonly kind: "Function"; readonly endpoints: readonly FunctionEndpoint[]; readonly owner: FunctionResource };

export const ReadyFunction = Model("Function", "A function that can be called.", {
  name: Text("The name of the function."),
  runtime: Text("The Runtime that executes the function."),
  handler: Text("The handler that receives the calls."),
  readySince: Type.Optional(Time("The time at which the function became ready.")),
});
export type ReadyFunction = Infer<typeof ReadyFunction>;

export interface EndpointDeps extends KubeDeps {}

/** Sources may be large, and routing does not read them. */
const withoutSource = ({ source: _, env: _env, ...spec }: RunSpec): RunSpec => spec;

/** Tracks Functions and ready function Runs with watches, so that a call needs no request to the API server. */
export class FunctionEndpoints {
  readonly #client: Client;
  readonly #ready: Informer<Run, "owner">;
  readonly #functions: Informer<FunctionResource>;

  constructor(deps: EndpointDeps) {
    this.#client = deps.client;
    this.#ready = createInformer(deps.client, runs, {
      ...deps,
      fieldSelector: "status.phase=Ready",
      indexes: { owner: (run: Run) => [controllingFunction(run)?.uid ?? []].flat() },
      transform: (run) => ({ ...run, spec: withoutSource(run.spec) }),
    });
    this.#functions = createInformer(deps.client, functions, {
      ...deps,
      transform: ({ spec, ...rest }) => ({
        ...rest,
        spec: { ...spec, template: { spec: withoutSource(spec.template.spec) } },
      }),
    });
  }

  /** Does not wait for the list of Functions, because {@link find} reads a missing Function from the API server. */
  async start(signal: AbortSignal): Promise<void> {
    this.#functions.start(signal);
    this.#ready.start(signal);
    await this.#ready.whenSynced(signal);
  }

  /** Calls the listener with `NAMESPACE/NAME` whenever the target of that name may have changed. */
  onChange(listener: (key: string) => void): void {
    const notify = (old?: Run | FunctionResource, next = old) => {
      if (next !== undefined)
        listener(objectKey(next.metadata.namespace, (controllingFunction(next) ?? next.metadata).name));
    };

    this.#ready.onChange(notify);
    this.#functions.onChange(notify);
  }

  /**
   * Returns the target of a name.
   * @throws StatusError 404 if there is no function with that name, or 409 if it is a Run that is not ready
   */
  async find(namespace: string, name: string): Promise<CallTarget> {
    const cached = () =>
      this.#targetOf(this.#ready.get(objectKey(namespace, name)), this.#functions.get(objectKey(namespace, name)));
    const known = cached();
    if (known !== undefined) return known;

    // The function may be too new for the watch to have delivered it. Otherwise these reads explain the problem.
    const run = await ignoreNotFound(this.#client.of(runs).get({ namespace, name }));
    const owner = await ignoreNotFound(this.#client.of(functions).get({ namespace, name }));
    const target = cached() ?? this.#targetOf(run, owner);
    if (target !== undefined) return target;
    if (run?.spec.mode?.function === undefined) {
      const description =
        run === undefined
          ? `function "${name}" not found in namespace ${namespace}`
          : `Run "${name}" is not a function`;
      throw new StatusError(failure(404, "NotFound", description, { name, group, kind: runs.plural }));
    }

    const { phase = "Pending", message } = run.status ?? {};
    const text = `function ${name} is not accepting calls: it is ${phase}${message ? ` (${message})` : ""}`;
    throw new StatusError(failure(409, "Conflict", text));
  }

  /** Lists the ready function Runs that are not replicas, and the Functions that have been deployed. */
  list(namespace: string): ReadyFunction[] {
    const found = new Map<string, ReadyFunction>();
    const add = (name: string, { runtime, mode }: RunSpec, conditions: readonly Condition[] = []) => {
      const handler = mode?.function?.handler;
      const since = conditions.find(({ type, status }) => type === "Ready" && status === "True")?.lastTransitionTime;
      if (handler !== undefined) found.set(name, { name, runtime, handler, ...(since && { readySince: since }) });
    };

    for (const { metadata, spec, status } of this.#functions.values()) {
      const isDeployed = status?.deployedRevision !== undefined || (status?.readyReplicas ?? 0) > 0;
      if (metadata.namespace === namespace && isDeployed) add(metadata.name, spec.template.spec, status?.conditions);
    }

    for (const run of this.#ready.values()) {
      const { metadata, spec, status } = run;
      if (metadata.namespace === namespace && !controllingFunction(run)) add(metadata.name, spec, status?.conditions);
    }

    return [...found.values()].sort((one, other) => (one.name < other.name ? -1 : 1));
  }

  /** A Run takes precedence, so that permission to create Functions is not enough to take over its calls. */
  #targetOf(run: Run | undefined, owner: FunctionResource | undefined): CallTarget | undefined {
    const endpoint = endpointOf(run);
    if (run !== undefined && endpoint !== undefined) {
      const isPreferred = owner === undefined || (acceptsCalls(run) && !controllingFunction(run));
      if (isPreferred) return { kind: "Run", endpoints: [endpoint], hasSuccessor: owner !== undefined };
    }

    return owner && { kind: "Function", owner, endpoints: this.#replicasOf(owner) };
  }

  /** Admission lets only the controller give a Run this owner, whereas anyone can copy a replica's labels. */
  #replicasOf({ metadata }: FunctionResource): FunctionEndpoint[] {
    return this.#ready
      .byIndex("owner", metadata.uid)
      .flatMap((run) => (run.metadata.namespace === metadata.namespace && acceptsCalls(run) && endpointOf(run)) || []);
  }
}

function endpointOf(run: Run | undefined): FunctionEndpoint | undefined {
  if (run?.spec.mode?.function === undefined || run.status?.phase !== "Ready") return undefined;

  const agent = servingAgent(run);
  return agent && { runUid: run.metadata.uid, agent, callMs: parseDuration(run.spec.mode.function.callTimeout) };
}
