/** Conformance checks for Cancel. */
import assert from "node:assert/strict";
import { AttemptEndedError } from "#runtime/executor-client.ts";
import type { Check } from "#runtime/testing/conformance-check.ts";
import { eventsOf, exitOf, find, untilFirstOutput } from "#runtime/testing/conformance-tools.ts";
import { systemClock } from "#system/clock.ts";

const ready = [{ data: "ready\n" }];

export const cancelChecks: readonly Check[] = [
  {
    name: "Cancel sends SIGTERM immediately, and the exit is recorded with its cause before Cancel returns",
    async run({ client, request }) {
      const execution = await request({ durationMs: 60_000, output: ready });
      await client.execute(execution);
      await untilFirstOutput(client, execution);
      const before = systemClock.monotonic();
      await client.cancel(execution, 30_000);
      assert.ok(systemClock.monotonic() - before < 5_000, "it does not wait for the whole grace");
      const exit = (await find(client, execution))?.exit;
      assert.deepEqual([exit?.cause, exit?.signal, exit?.exitCode], ["cancelled", "SIGTERM", undefined]);
      assert.deepEqual(exitOf(await eventsOf(client, execution)), exit);
      await client.forget(execution);
    },
  },
  {
    name: "a program that ignores SIGTERM is killed after the grace period",
    async run({ client, request }) {
      const execution = await request({ durationMs: 60_000, output: ready, onSigterm: "ignores" });
      await client.execute(execution);
      await untilFirstOutput(client, execution);
      const before = systemClock.monotonic();
      await client.cancel(execution, 150, "timed-out");
      assert.ok(systemClock.monotonic() - before >= 145, "it gets its grace");
      const { cause, signal } = exitOf(await eventsOf(client, execution));
      assert.deepEqual([cause, signal], ["timed-out", "SIGKILL"]);
    },
  },
  {
    name: "a program that handles SIGTERM chooses how it exits",
    async run({ client, request }) {
      const onSigterm = { afterMs: 20, exitCode: 42 };
      const execution = await request({ durationMs: 60_000, output: ready, onSigterm });
      await client.execute(execution);
      await untilFirstOutput(client, execution);
      await client.cancel(execution, 10_000);
      const { cause, exitCode, signal } = exitOf(await eventsOf(client, execution));
      assert.deepEqual([cause, exitCode, signal], ["cancelled", 42, undefined]);
    },
  },
  {
    name: "Cancel without a grace period kills immediately",
    async run({ client, request }) {
      const execution = await request({ durationMs: 60_000, output: ready, onSigterm: "ignores" });
      await client.execute(execution);
      await untilFirstOutput(client, execution);
      await client.cancel(execution, 0);
      assert.equal(exitOf(await eventsOf(client, execution)).signal, "SIGKILL");
    },
  },
  {
    name: "a second Cancel with a shorter grace period shortens the wait, but does not change the cause",
    async run({ client, request }) {
      const execution = await request({ durationMs: 60_000, output: ready, onSigterm: "ignores" });
      await client.execute(execution);
      await untilFirstOutput(client, execution);
      const longGrace = client.cancel(execution, 60_000, "cancelled");
      await client.cancel(execution, 50, "timed-out");
      await longGrace;
      const { cause, signal } = exitOf(await eventsOf(client, execution));
      assert.deepEqual([cause, signal], ["cancelled", "SIGKILL"]);
    },
  },
  {
    name: "Cancel ends a program that is blocked on unread output, and the exit is recorded",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0, output: [{ data: Buffer.alloc(2 * 1024 * 1024, "x") }] });
      await client.execute(execution);
      await untilFirstOutput(client, execution);
      await client.cancel(execution, 1000);
      assert.equal((await find(client, execution))?.exit?.cause, "cancelled");
      await client.forget(execution);
    },
  },
  {
    name: "Cancel has no effect after the program has exited",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0, exitCode: 7 });
      await client.execute(execution);
      const exit = exitOf(await eventsOf(client, execution));
      await client.cancel(execution, 1000);
      assert.deepEqual((await find(client, execution))?.exit, exit);
    },
  },
  {
    name: "a Cancel that arrives before its Execute prevents the attempt from starting",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0 });
      await client.cancel(execution, 1000);
      await assert.rejects(client.execute(execution), AttemptEndedError);
      assert.equal(await find(client, execution), undefined);
    },
  },
];
