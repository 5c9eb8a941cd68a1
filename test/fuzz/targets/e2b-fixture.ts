/** The E2B server with one sandbox, whose files are in memory and whose commands fail without running. */
import { once } from "node:events";
import { type AddressInfo, connect } from "node:net";
import { WebSocketServer } from "ws";
import { homeDirectory, type SandboxSettings, sandboxRun } from "#add-ons/e2b/routes/sandbox.ts";
import { type E2bServerOptions, serveE2b } from "#add-ons/e2b/routes/server.ts";
import { Session } from "#add-ons/sessions/agent/session.ts";
import type { Run } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { MemoryFiles } from "#files/testing/memory-files.ts";
import type { ApiHandler } from "#kube/in-process-transport.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { messageSocket } from "#kube/web-socket.ts";
import { SimulatedExecutor } from "#runtime/testing/simulated-executor.ts";
import { systemClock as clock } from "#system/clock.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { server } from "./requests.ts";

export const namespace = "default";
export const sandboxId = `${namespace}-${"0".repeat(20)}`;
export const token = "the-valid-token";
export const signingKey = Buffer.alloc(32, "key");

const settings: SandboxSettings = { isolation: "None", publicPorts: false, templates: new Map() };
const stored = server();
const api: ApiHandler = {
  ...stored,
  handle: async (request) =>
    request.path.endsWith("accessreviews") ? { status: { allowed: true } } : stored.handle(request),
};
const client = createClient(memoryTransport(api, clock));

async function createSandbox(cleanup: AsyncDisposableStack): Promise<void> {
  const { metadata, spec } = sandboxRun({ templateID: "base" }, settings, { id: sandboxId, creator: "", createdAt: 0 });
  let run = await client.of(runs).create({ metadata: { ...metadata, namespace }, spec } as Run);
  cleanup.defer(async () => void (await client.of(runs).delete({ namespace, name: sandboxId })));
  const pod = { assignedPod: "pod", assignedPodUID: "pod", endpoint: { protocol: "HTTP", url: "unix:agent" } } as const;
  for (const phase of ["Scheduled", "Running", "Ready"] as const)
    run = await client.of(runs).update({ ...run, status: { ...pod, phase } }, "status");
}

async function startAgent(cleanup: AsyncDisposableStack): Promise<number> {
  const files = new MemoryFiles({ root: homeDirectory, now: () => 0 });
  await files.writeFile(`${homeDirectory}/file`, Buffer.from("text"));
  const executor = new SimulatedExecutor({
    clock,
    random: seededRandom(1),
    program: () => ({ durationMs: 0, exitCode: 1 }),
  });
  const base = { runUid: "u", attempt: 1, bootId: executor.bootId, workingDir: homeDirectory, args: [], env: {} };
  const limits = { parallelism: 1, queueSize: 1, timeoutMs: 60_000, terminalTimeoutMs: undefined };
  const snapshot = () => Promise.reject(new Error("there is no artifact store"));
  const session = new Session({
    clock,
    executor,
    files,
    base,
    logger,
    changed() {},
    mask: String,
    snapshot,
    ...limits,
  });
  await session.open();
  const agent = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  agent.on("connection", (socket) => void session.connect(messageSocket(socket, "gateway")));
  cleanup.defer(() => agent.close());
  cleanup.defer(() => session.close("over"));
  await once(agent, "listening");
  return (agent.address() as AddressInfo).port;
}

/** Returns the server's port. */
export async function startE2b(cleanup: AsyncDisposableStack, change: Partial<E2bServerOptions>): Promise<number> {
  await createSandbox(cleanup);
  const agentPort = await startAgent(cleanup);
  const e2b = await serveE2b({
    client,
    clock,
    logger,
    settings,
    random: seededRandom(1),
    link: async () => connect(agentPort, "127.0.0.1").setNoDelay(),
    authenticate: async (presentedToken) => (presentedToken === token ? { username: "ann" } : undefined),
    connectAs: () => memoryTransport(api, clock),
    key: signingKey,
    base: () => undefined,
    host: "127.0.0.1",
    port: 0,
    ...change,
  });
  cleanup.defer(() => e2b.close());
  return e2b.port;
}
