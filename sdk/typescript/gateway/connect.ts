import type { Task } from "#api/gateway-api.ts";
import type { RunSpec } from "#api/kinds/run.ts";
import { sessionProtocol } from "#api/session-api.ts";
import { systemClock as clock } from "#kube/system-clock.ts";
import { systemRandom as random } from "#kube/system-random.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { Download } from "#sdk/artifacts/download.ts";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import type { Cluster } from "#sdk/cluster/cluster.ts";
import { type FunctionClient, functionClient } from "#sdk/functions/client.ts";
import { ConnectedSession } from "#sdk/sessions/connected.ts";
import { SessionConnection } from "#sdk/sessions/connection.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { type OpenSessionOptions, sessionRun } from "#sdk/sessions/open.ts";
import { checkOpeningOptions, finishOpening, type SessionStatus } from "#sdk/sessions/opening.ts";
import type { Sandbox } from "#sdk/sessions/sandbox.ts";
import { gatewayBackend } from "./function-api.ts";
import { Gateway, type GatewayAddress } from "./gateway.ts";
import { TaskApi } from "./task-api.ts";

/** Options for {@link connectGateway}. */
export interface GatewayOptions extends GatewayAddress {
  /** A bearer token for the cluster. To use tokens that expire, pass a function, which is called before each request. */
  readonly token: string | (() => string | Promise<string>);
  /** The namespace of the tasks, sessions and functions. Default: `default`. */
  readonly namespace?: string | undefined;
  /**
   * How long to retry after a 429, a 5xx or a broken connection, in milliseconds. The default is 2 minutes, and 0 turns retries off.
   * Function calls are never retried.
   */
  readonly retryTimeoutMs?: number | undefined;
}

/**
 * A client that uses only the Runtime Gateway. If the gateway rejects a request, the client throws a StatusError. The gateway
 * does not serve logs; use `connect()` to read them.
 */
export interface GatewayClient extends FunctionClient, Pick<Cluster, "close">, AsyncDisposable {
  /**
   * Runs a task and waits for it to finish. A task that fails does not throw, so check its `phase`.
   *
   * @param options `key` is an idempotency key, so a task that you submit again with the same key runs only once. Aborting
   * `signal` cancels the task.
   */
  runTask(spec: RunSpec, options?: { readonly key?: string; readonly signal?: AbortSignal }): Promise<Task>;
  /** Waits for a task, or a session that you have closed, to finish. */
  wait(name: string, signal?: AbortSignal): Promise<Task>;
  /**
   * Downloads an artifact to `path`, replacing any existing file. The file appears only after the download is verified.
   *
   * @throws ArtifactDamagedError if the size or digest does not match
   */
  download(task: Task, artifact: string, path: string): Promise<void>;
  /**
   * Opens a session, which is a sandbox on a warm Pod, and waits until it is ready.
   *
   * @throws SessionEndedError if the session fails to open
   * @throws SessionOpenTimeoutError if the session is not ready within `openTimeoutMs`
   */
  openSession(
    options: Omit<OpenSessionOptions, "name" | "labels" | "annotations">,
  ): Promise<Sandbox & { readonly name: string }>;
}

const isOpen = ({ phase }: Task) => phase === "Ready" || phase === "Finalizing";
const whyEnded = ({ name, phase, reason, message }: Task) =>
  `session ${name} is ${[phase, reason, message].filter(Boolean).join(": ")}`;

/**
 * Returns a client for the Runtime Gateway at a URL. Use it in programs that have a token but no kubeconfig. This function does
 * not send a request.
 */
export function connectGateway(options: GatewayOptions): GatewayClient {
  const { token, namespace = "default", retryTimeoutMs = 120_000, ...address } = options;
  if (!(retryTimeoutMs >= 0)) throw new RangeError(`retryTimeoutMs must be 0 or more, but it is ${retryTimeoutMs}`);
  const headers = async () => ({
    authorization: `Bearer ${(typeof token === "string" ? token : await token()).trim()}`,
  });
  const gateway = new Gateway(address, async () => ({ headers: await headers() }), clock);
  const tasks = new TaskApi({ gateway, namespace, retryTimeoutMs, clock, random });
  const { at } = tasks;
  const wait = (name: string, signal?: AbortSignal) => tasks.until(at`/tasks/${name}`, () => false, signal);

  async function join(name: string, signal: AbortSignal, onStatus: (status: SessionStatus) => void) {
    const path = at`/sessions/${name}`;
    let hasReason = false;
    const observe = (task: Task) => {
      onStatus(task);
      hasReason = task.reason !== undefined;
      return isOpen(task);
    };
    const opened = await tasks.until(path, observe, signal, () => !hasReason);
    if (opened.done) throw new SessionEndedError(whyEnded(opened));
    const { openWebSocket } = await import("#kube/web-socket.ts");
    const url = address.url.replace(/^http/, "ws").replace(/\/$/, "") + at`/sessions/${name}/connect`;
    const target = {
      url,
      protocols: [sessionProtocol],
      tls: { ca: address.ca },
      what: `session ${name}`,
      now: () => clock.now(),
      onClose() {},
    };
    const connection = new SessionConnection({
      clock,
      random,
      open: async (signal) => openWebSocket({ ...target, headers: await headers(), signal }),
      whyOver: () => tasks.ask({ method: "GET", path }).then((now) => (isOpen(now) ? undefined : whyEnded(now))),
    });
    await connection.whenConnected(signal);
    return Object.assign(new ConnectedSession(connection, random, () => tasks.ask({ method: "DELETE", path })), {
      name,
    });
  }

  return {
    wait,
    async runTask(spec, { key, signal } = {}) {
      const { name } = await tasks.create("task", spec, { key, signal });
      return wait(name, signal).finally(() => signal?.aborted && tasks.cancelQuietly(name));
    },
    async download({ name, artifacts }, artifact, path) {
      const ref = artifacts.find((one) => one.name === artifact);
      if (ref === undefined)
        throw new StatusError(failure(404, "NotFound", `task ${name} has no artifact ${artifact}`));
      const file = await systemDownloadFiles.openPartial(path, random.uuid());
      try {
        const download = await Download.begin(ref, file);
        await tasks.download(name, artifact, download);
        await download.verify();
        await file.finish({});
      } catch (error) {
        await file.discard();
        throw error;
      }
    },
    async openSession(options) {
      checkOpeningOptions(options);
      const { name } = await tasks.create("session", sessionRun(options).spec, { signal: options.signal });
      return finishOpening(
        { name, connect: (signal, onStatus) => join(name, signal, onStatus), cancel: () => tasks.cancelQuietly(name) },
        options,
        clock,
      );
    },
    ...functionClient(gatewayBackend(gateway, tasks, namespace), gateway, namespace),
    close: () => gateway.close(),
    [Symbol.asyncDispose]: () => gateway.close(),
  };
}
