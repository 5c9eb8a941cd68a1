import { mkdtempDisposable } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { PassThrough } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import { openingWaitMs } from "#agent-link/opening-session.ts";
import type { RunStatus } from "#api/kinds/run.ts";
import { runs } from "#api/resources.ts";
import { sessionProtocol } from "#api/sessions/api.ts";
import { serveServices } from "#runtime/agent/services/service-port.ts";
import { silentLogger as logger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { SessionFixture } from "../testing/session-fixture.ts";
import { SessionRelay } from "./session-relay.ts";

const placed = { assignedPod: "p", assignedPodUID: "u", assignmentEpoch: 1 };
const claimed = { ...placed, attempt: 1, startTime: "2026-01-01T00:00:00Z" };
const headers = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-key": `${"A".repeat(22)}==`,
  "sec-websocket-protocol": sessionProtocol,
};

/** Connects to a session that is still Running, on a Pod that the relay has used before. */
async function connectWhileOpening() {
  const plane = new ControlPlane();
  const clock = new VirtualClock();
  const opened = Promise.withResolvers<void>();
  const session = await new SessionFixture().open();
  const directory = await mkdtempDisposable(`${tmpdir()}/relay-`);
  const socket = `${directory.path}/s`;
  const opening = vi.fn<() => Promise<void> | undefined>();
  const agent = await serveServices({ socket }, { clock, logger, find: () => session, opening });
  const relay = new SessionRelay(plane.client, async () => connect(socket));
  onTestFinished(async () => {
    relay.close();
    agent.close();
    plane.stop();
    await directory.remove();
  });
  async function open(name: string, ...last: RunStatus[]): Promise<void> {
    const run = { metadata: { name, namespace: "default" }, spec: { runtime: "bash", mode: { session: {} } } };
    await plane.create(runs, run, { phase: "Scheduled", ...placed }, { phase: "Running", ...claimed }, ...last);
    await relay.relay({ ...run.metadata, headers }, () => new PassThrough());
  }

  await open("first", { phase: "Ready", ...claimed, endpoint: agent.endpoint });
  opening.mockReturnValue(opened.promise);
  const connected = open("second");
  await vi.waitFor(() => expect(opening).toHaveBeenCalledTimes(2), 30_000);
  return { clock, opened, connected };
}

test("a connection to a session that is opening is accepted as soon as its agent has opened it", async () => {
  const { opened, connected } = await connectWhileOpening();
  opened.resolve();
  await expect(connected).resolves.toBeUndefined();
});

test("a connection is rejected if the agent takes long to open the session", async () => {
  const { clock, connected } = await connectWhileOpening();
  void clock.elapse(openingWaitMs);
  await expect(connected).rejects.toThrow("session second is not accepting connections: it is Running");
});
