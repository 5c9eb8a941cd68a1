import { expect, test } from "vitest";
import { commandOf, SessionFixture } from "#add-ons/sessions/testing/session-fixture.ts";
import { sessionMachine } from "#machines/session/machine.ts";
import { type ObservedService, observeService, ServiceHost } from "./service-host.ts";

const open = sessionMachine.resolveState({ value: "Open", context: {} });
const idleService: ObservedService = {
  drain: undefined,
  isFinalizing: false,
  busy: 0,
  disconnectedSince: 1000,
  idleSince: 5000,
};

test.each([
  ["it has no limits", {}, 1e9, undefined],
  [
    "no client is connected for the length of its lease",
    { leaseMs: 60_000 },
    61_000,
    "no client was connected for 1m0s",
  ],
  ["its lease is not over", { leaseMs: 60_000 }, 60_999, undefined],
  ["nothing is asked of it for its time", { idleMs: 60_000 }, 65_000, "no requests were received for 1m0s"],
  ["it was asked something since", { idleMs: 60_000 }, 64_999, undefined],
])("a service ends automatically or continues when %s", (_, limits, now, message) => {
  const want = message === undefined ? undefined : { type: "EXPIRE", message };
  expect(observeService(idleService, limits, open, now)).toEqual(want);
  // A service that is in use does not expire.
  const used = { ...idleService, disconnectedSince: undefined, idleSince: undefined };
  expect(observeService(used, limits, open, now)).toBeUndefined();
});

async function hosted(limits = {}) {
  const fixture = new SessionFixture();
  const reported: unknown[] = [];
  const notify = async (description: unknown) => reported.push(description) > 0;
  const host = new ServiceHost((changed) => fixture.create(changed), {
    clock: fixture.clock,
    limits,
    announce: () => notify("ready"),
    finalize: notify,
    shouldPause: () => false,
    save: async () => undefined,
  });
  void host.ended.then(({ kind }) => notify(kind));
  expect(await host.open()).toBe(true);
  return { clock: fixture.clock, host, reported, client: fixture.connect(host.service) };
}

test("a draining service accepts no new requests, and ends when the accepted ones finish", async () => {
  const { clock, host, reported, client } = await hosted();
  await client.send("a", commandOf({ durationMs: 100 }));
  host.drain("enough");
  expect(await client.send("b", commandOf({ durationMs: 1 }))).toMatchObject({ reason: "Finalizing" });
  expect(reported).toEqual(["ready", "enough"]);
  await clock.elapse(100);
  expect(reported).toEqual(["ready", "enough", "drained"]);
});

test.each([
  [{ idleMs: 5000 }, 6000],
  [{ leaseMs: 5000 }, 7000],
])("%j counts from the end of the last request, or from when the last client left", async (limits, dueMs) => {
  const { clock, reported, client } = await hosted(limits);
  await client.send("a", commandOf({ durationMs: 1000 }));
  clock.after(2000, client.leave);
  await clock.elapse(dueMs - 1);
  expect(reported).toEqual(["ready"]);
  await clock.elapse(1);
  expect(reported).toEqual(["ready", "expired"]);
});
