import { type AgentPod, servingAgent } from "#agent-link/port.ts";
import type { Run } from "#api/kinds/run.ts";
import { group } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { createInformer, type Informer } from "#kube/informer.ts";
import { orNothing } from "#kube/or-nothing.ts";
import type { Clock, Logger, Random } from "#kube/ports.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";

/** The endpoint at which a function accepts calls. */
export interface FunctionEndpoint {
  readonly runUid: string;
  readonly agent: AgentPod;
}

/** A function that is ready. */
export interface ReadyFunction {
  readonly name: string;
  readonly runtime: string;
  readonly handler: string;
  readonly readySince?: string;
}

/** Tracks the ready functions with a watch, so that a call needs no request to the API server. */
export class FunctionEndpoints {
  readonly #client: Client;
  readonly #ready: Informer<Run>;

  constructor(deps: {
    readonly client: Client;
    readonly clock: Clock;
    readonly random: Random;
    readonly logger: Logger;
  }) {
    this.#client = deps.client;
    this.#ready = createInformer(deps.client, runs, {
      ...deps,
      fieldSelector: "status.phase=Ready",
      // Sources may be large, and the gateway does not read them.
      transform: ({ spec: { source: _, env: _env, ...spec }, ...run }) => ({ ...run, spec }),
    });
  }

  async start(signal: AbortSignal): Promise<void> {
    this.#ready.start(signal);
    await this.#ready.whenSynced(signal);
  }

  /**
   * Returns a function's endpoint.
   * @throws StatusError 404 if there is no function with that name, or 409 if it is not ready
   */
  async find(namespace: string, name: string): Promise<FunctionEndpoint> {
    const known = endpointOf(this.#ready.get(`${namespace}/${name}`));
    if (known !== undefined) return known;
    // The function may be too new for the watch to have delivered it. Otherwise this read explains the problem.
    const run = await orNothing(this.#client.of(runs).get({ namespace, name }));
    if (run?.spec.mode?.function === undefined) {
      const what =
        run === undefined
          ? `function "${name}" not found in namespace ${namespace}`
          : `Run "${name}" is not a function`;
      throw new StatusError(failure(404, "NotFound", what, { name, group, kind: runs.plural }));
    }
    const target = endpointOf(run);
    if (target !== undefined) return target;
    const { phase = "Pending", message } = run.status ?? {};
    const text = `function ${name} is not accepting calls: it is ${phase}${message ? ` (${message})` : ""}`;
    throw new StatusError(failure(409, "Conflict", text));
  }

  list(namespace: string): ReadyFunction[] {
    const found: ReadyFunction[] = [];
    for (const { metadata, spec, status } of this.#ready.values()) {
      const handler = spec.mode?.function?.handler;
      if (metadata.namespace !== namespace || handler === undefined) continue;
      const since = status?.conditions?.find(({ type }) => type === "Ready")?.lastTransitionTime;
      found.push({ name: metadata.name, runtime: spec.runtime, handler, ...(since && { readySince: since }) });
    }
    return found.sort((one, other) => (one.name < other.name ? -1 : 1));
  }
}

function endpointOf(run: Run | undefined): FunctionEndpoint | undefined {
  if (run?.spec.mode?.function === undefined || run.status?.phase !== "Ready") return undefined;
  const agent = servingAgent(run);
  return agent && { runUid: run.metadata.uid, agent };
}
