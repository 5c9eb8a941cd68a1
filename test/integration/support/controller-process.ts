import { createClient } from "#clients/client.ts";
import { type ControllerDeps, createInformers, startInformers } from "#controllers/informers.ts";
import { createWorkflowActionController } from "#controllers/workflow-action/index.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { type Transport, TransportError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import type { ControlPlane } from "./control-plane.ts";

/** One lifetime of the controllers, which ends at a write. Only stored state survives it. */
export class ControllerProcess {
  readonly #ending = new AbortController();
  #writesLeft: number;

  /**
   * @param writes the number of writes after which the controllers die
   * @param recorder receives their Events
   */
  constructor(
    plane: ControlPlane,
    writes = Number.POSITIVE_INFINITY,
    actionTtlSeconds = 3600,
    recorder?: ControllerDeps["recorder"],
  ) {
    this.#writesLeft = writes;
    const transport = memoryTransport(plane.api, plane.clock);
    const dead = () => new TransportError("the process is dead");
    const crashingTransport: Transport = {
      ...transport,
      request: async (request) => {
        if (this.#ending.signal.aborted) throw dead();
        if (request.method !== "GET" && this.#writesLeft-- <= 0) {
          this.#ending.abort();
          throw dead();
        }

        return transport.request(request);
      },
      stream: transport.stream.bind(transport),
    } as Transport;
    const common = {
      client: createClient(crashingTransport),
      clock: plane.clock,
      random: seededRandom(7),
      logger: silentLogger,
    };
    const deps = { ...common, ...(recorder !== undefined && { recorder }) };
    const informers = createInformers(deps);
    const controllers = [
      createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 60 }),
      createWorkflowActionController(deps, informers, { ttlSeconds: actionTtlSeconds }),
    ];
    void startInformers(informers, this.#ending.signal)
      .then(() => {
        for (const controller of controllers) controller.start(this.#ending.signal);
      })
      .catch(() => {});
  }

  get isFinished(): boolean {
    return this.#ending.signal.aborted;
  }

  end(): void {
    this.#ending.abort();
  }
}
