import type { Task } from "#api/gateway-api.ts";
import { sessionProtocol } from "#api/session-api.ts";
import { createClient } from "#kube/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { silentLogger as logger } from "#kube/silent-logger.ts";
import { systemClock as clock } from "#kube/system-clock.ts";
import { systemRandom as random } from "#kube/system-random.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { type KruntimesClient, kruntimesClient } from "#sdk/client.ts";
import { type RetrySettings, retrying, retryTimeoutOf } from "#sdk/cluster/retrying.ts";
import type { ClientContext } from "#sdk/context.ts";
import { ConnectedSession } from "#sdk/sessions/connected.ts";
import { SessionConnection } from "#sdk/sessions/connection.ts";
import { SessionEndedError } from "#sdk/sessions/errors.ts";
import { type OpenSessionOptions, sessionRun } from "#sdk/sessions/open.ts";
import { checkOpeningOptions, finishOpening, type SessionStatus } from "#sdk/sessions/opening.ts";
import type { Sandbox } from "#sdk/sessions/sandbox.ts";
import { Gateway, type GatewayAddress } from "./gateway.ts";
import { gatewayRoute } from "./route.ts";
import { TaskApi } from "./task-api.ts";

/** Options for {@link connectGateway}. */
export interface GatewayOptions extends GatewayAddress, RetrySettings {
  /** A bearer token for the cluster. To use tokens that expire, pass a function, which is called before each request. */
  readonly token: string | (() => string | Promise<string>);
  /** The namespace of the tasks, workflows, functions and sessions. Default: `default`. */
  readonly namespace?: string | undefined;
  /** The same setting as `retryTimeoutSeconds`, in milliseconds. */
  readonly retryTimeoutMs?: number | undefined;
}

/**
 * A client that uses only the Runtime Gateway. Requests use the permissions of the token's user. The gateway does not serve logs,
 * so use `connect()` to read them.
 */
export interface GatewayClient extends KruntimesClient {
  /** Waits for a task, or a session that you have closed, to finish. */
  wait(name: string, signal?: AbortSignal): Promise<Task>;
  /**
   * Downloads an artifact to `path`, replacing any existing file. The file appears only after the download is verified.
   *
   * @throws ArtifactDamagedError if the size or digest does not match
   */
  download(task: Pick<Task, "name" | "artifacts">, artifact: string, path: string): Promise<void>;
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
  const { token, namespace = "default", ...address } = options;
  const retryTimeoutMs = retryTimeoutOf(options);
  const headers = async () => ({
    authorization: `Bearer ${(typeof token === "string" ? token : await token()).trim()}`,
  });
  const gateway = new Gateway(address, async () => ({ headers: await headers() }), clock);
  const tasks = new TaskApi({ gateway, namespace, retryTimeoutMs, clock, random });
  const { at } = tasks;
  const route = gatewayRoute(gateway, tasks, namespace);
  // The gateway serves some of the API server's paths. With `credentialsMs: 0`, every request gets the current token.
  const credentials = async () => ({ headers: await headers(), tls: { ca: address.ca } });
  const transport = httpTransport({ server: address.url, credentials, credentialsMs: 0, clock, random, logger });
  const context: ClientContext = { client: createClient(transport), namespace, clock, random };
  const retried = retrying(context, retryTimeoutMs, gateway.closed);
  const close = async () => void (await Promise.all([gateway.close(), transport.close()]));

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
    ...kruntimesClient({ context: retried, once: context, route }, close),
    wait: route.waitForTask,
    async download({ name, artifacts }, artifact, path) {
      const ref = artifacts.find((one) => one.name === artifact);
      if (ref === undefined)
        throw new StatusError(failure(404, "NotFound", `task ${name} has no artifact ${artifact}`));
      await tasks.download(at`/tasks/${name}/artifacts/${artifact}`, ref, path);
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
  };
}
