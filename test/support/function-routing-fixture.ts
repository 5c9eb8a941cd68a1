import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { onTestFinished } from "vitest";
import { FunctionRouter, metricsRef, type RouterDeps } from "#add-ons/functions/router/router.ts";
import { callsInFlight, demandRef } from "#api/functions/demand.ts";
import { failureHeader } from "#api/gateway/api.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import { apiVersion, labels } from "#api/labels.ts";
import type { New } from "#api/meta.ts";
import { functions, runs } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { type ApiRequest, failure, type Transport } from "#kube/transport.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { silentLogger } from "#system/silent-logger.ts";

export const namespace = "team";
const spec = { runtime: "python", mode: { function: { handler: "main.handle" } } };

export type FakeAgent = (request: IncomingMessage, response: ServerResponse) => void;

/** Fails a call as a real agent does. */
export const failing =
  (code: number, reason: string): FakeAgent =>
  (_, response) =>
    void response.writeHead(code, { [failureHeader]: reason }).end(JSON.stringify(failure(code, reason, "no")));

/** An API server without a controller, and one HTTP server for each replica. Only the user `ada` may call functions. */
export class FunctionRoutingFixture {
  readonly api = new FakeApi();
  /** The specs of the SubjectAccessReviews so far. */
  readonly reviews: unknown[] = [];
  /** The names of the Runs that have received a request, in order. */
  readonly received: string[] = [];
  readonly #direct = memoryTransport(this.api, systemClock);
  readonly #transport: Transport = {
    ...this.#direct,
    request: async <T>(request: ApiRequest) => {
      if (!request.path.endsWith("/subjectaccessreviews")) return this.#direct.request<T>(request);

      const review = (request.body as { spec: { user: string } }).spec;
      this.reviews.push(review);
      return { status: { allowed: review.user === "ada" } } as T;
    },
  };
  readonly client = createClient(this.#transport);
  readonly deps = { client: this.client, clock: systemClock, random: systemRandom, logger: silentLogger };
  readonly #agents = new Map<string, Server>();

  static async start(): Promise<FunctionRoutingFixture> {
    const fixture = new FunctionRoutingFixture();
    for (const metadata of [demandRef(), metricsRef()]) await fixture.client.of(configMaps).create({ metadata });
    return fixture;
  }

  async router(change: Partial<RouterDeps> = {}): Promise<FunctionRouter> {
    const link: RouterDeps["link"] = async ({ uid }) => {
      const address = this.#agents.get(uid)?.address() as AddressInfo | undefined;
      if (address === undefined) throw new Error("connection refused");

      const socket = connect(address.port, "127.0.0.1");
      await once(socket, "connect");
      return socket;
    };

    const router = new FunctionRouter({ ...this.deps, link, replica: "a", ...change });
    await router.start();
    onTestFinished(() => router.close());
    return router;
  }

  function(change: Partial<FunctionResource["spec"]> = {}, status?: FunctionResource["status"]) {
    const object = { metadata: { name: "f", namespace }, spec: { template: { spec }, ...change } };
    return this.client.of(functions).create({ ...object, ...(status && { status }) });
  }

  /** Creates a ready Run with the labels of a replica. By default, its agent responds with the Run's name. */
  async run(name: string, owner?: FunctionResource, agent?: FakeAgent | "unreachable"): Promise<Run> {
    if (agent !== "unreachable") {
      const server = createServer((request, response) => {
        this.received.push(name);
        if (agent === undefined) response.end(name);
        else agent(request, response);
      });
      await once(server.listen(0, "127.0.0.1"), "listening");
      this.#agents.set(name, server);
      onTestFinished(() => server.close().closeAllConnections());
    }

    const ownerReferences = owner
      ? [{ apiVersion, kind: "Function", name: "f", uid: owner.metadata.uid, controller: true }]
      : [];
    const metadata = { name, namespace, labels: { [labels.function]: "f" }, ownerReferences };
    const status = {
      phase: "Ready",
      assignedPod: name,
      assignedPodUID: name,
      endpoint: { protocol: "HTTP", url: "unix:" },
    };
    return this.client.of(runs).create({ metadata, spec, status } as New<Run>);
  }

  /** Returns the calls in flight as the controller reads them. */
  async demand({ metadata }: FunctionResource): Promise<number> {
    const { data } = await this.client.of(configMaps).get(demandRef());
    return callsInFlight(data, Date.now()).get(metadata.uid) ?? 0;
  }
}
