/** Conformance checks for Health, Execute, List and Forget. */
import assert from "node:assert/strict";
import {
  AttemptEndedError,
  BootIdChangedError,
  InvalidExecuteRequestError,
  StillRunningError,
} from "#runtime/executor-client.ts";
import type { Check } from "#runtime/testing/conformance-check.ts";
import { eventsOf, exitOf, find, outputOf, until } from "#runtime/testing/conformance-tools.ts";

export const executeChecks: readonly Check[] = [
  {
    name: "Health reports healthy, with a stable boot ID and boot time",
    async run({ client }) {
      const first = await client.health();
      const second = await client.health();
      assert.equal(first.healthy, true, first.message);
      assert.notEqual(first.bootId, "");
      assert.ok(first.bootTime > 0);
      assert.deepEqual([second.bootId, second.bootTime], [first.bootId, first.bootTime]);
    },
  },
  {
    name: "a successful program emits started, its output and exited with code 0, numbered from 1 without gaps",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0, output: [{ data: "hello\n" }] });
      assert.deepEqual(await client.execute(execution), { alreadyRunning: false });
      const events = await eventsOf(client, execution);
      assert.equal(events[0]?.kind, "started");
      assert.equal(outputOf(events).toString(), "hello\n");
      const { cause, exitCode, signal } = exitOf(events);
      assert.deepEqual({ cause, exitCode, signal }, { cause: "exited", exitCode: 0, signal: undefined });
      assert.deepEqual(
        events.map((event) => event.seq),
        events.map((_, index) => index + 1),
      );
      assert.ok(events.every((event, index) => event.time >= (events[index - 1]?.time ?? 1)));
    },
  },
  {
    name: "the exit code is reported unchanged",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0, exitCode: 203 });
      await client.execute(execution);
      const { cause, exitCode } = exitOf(await eventsOf(client, execution));
      assert.deepEqual({ cause, exitCode }, { cause: "exited", exitCode: 203 });
    },
  },
  {
    name: "a program killed by another process is reported as an ordinary exit with the signal",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0, signal: "SIGKILL" });
      await client.execute(execution);
      const { cause, exitCode, signal } = exitOf(await eventsOf(client, execution));
      assert.deepEqual({ cause, exitCode, signal }, { cause: "exited", exitCode: undefined, signal: "SIGKILL" });
    },
  },
  {
    name: "a program that cannot start exits with code 127 and a message, and Execute does not fail",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0, startFailure: { exitCode: 127, message: "was not found" } });
      assert.deepEqual(await client.execute(execution), { alreadyRunning: false });
      const events = await eventsOf(client, execution);
      assert.equal(events.length, 1);
      const { cause, exitCode, message } = exitOf(events);
      assert.deepEqual({ cause, exitCode }, { cause: "start-failed", exitCode: 127 });
      assert.match(message, /not found/);
    },
  },
  {
    name: "a repeated Execute starts nothing, whether it is concurrent, later or after the exit",
    async run({ client, request }) {
      const execution = await request({ durationMs: 50, output: [{ data: "once\n" }] });
      const responses = await Promise.all([1, 2, 3].map(() => client.execute(execution)));
      assert.equal(responses.filter((response) => !response.alreadyRunning).length, 1);
      assert.deepEqual(await client.execute(execution), { alreadyRunning: true });
      assert.equal(outputOf(await eventsOf(client, execution)).toString(), "once\n");
      assert.deepEqual(await client.execute(execution), { alreadyRunning: true });
      assert.ok((await find(client, execution))?.exit !== undefined);
    },
  },
  {
    name: "Execute with another boot ID is rejected and starts nothing",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0 });
      await assert.rejects(client.execute({ ...execution, bootId: "of-another-boot" }), BootIdChangedError);
      assert.equal(await find(client, execution), undefined);
    },
  },
  {
    name: "two attempts of one Run, and two Runs, are separate executions",
    async run({ client, request }) {
      const first = await request({ durationMs: 0, exitCode: 1 });
      const second = await request({ durationMs: 0, exitCode: 2 }, { runUid: first.runUid, attempt: 2 });
      const other = await request({ durationMs: 0, exitCode: 3 });
      for (const execution of [first, second, other]) await client.execute(execution);
      const ends = await Promise.all([first, second, other].map((execution) => eventsOf(client, execution)));
      assert.deepEqual(
        ends.map((events) => exitOf(events).exitCode),
        [1, 2, 3],
      );
    },
  },
  {
    name: "an attempt numbered lower than a known attempt never starts",
    async run({ client, request }) {
      const second = await request({ durationMs: 0 }, { attempt: 2 });
      await client.execute(second);
      await assert.rejects(client.execute({ ...second, attempt: 1 }), AttemptEndedError);
    },
  },
  {
    name: "malformed requests are rejected with the name of the field",
    async run({ client, request }) {
      const good = await request({ durationMs: 0 });
      const { script, ...withoutScript } = good;
      const bad = {
        runUid: { ...good, runUid: "" },
        attempt: { ...good, attempt: 0 },
        workingDir: { ...good, workingDir: "relative" },
        script: { ...good, script: "relative.sh" },
        "args[0]": { ...good, args: ["zero\0byte"] },
        args: { ...withoutScript, args: [] },
        env: { ...good, env: { "A=B": "x" } },
      };
      for (const [field, execution] of Object.entries(bad)) {
        await assert.rejects(client.execute(execution), (error) => {
          assert.ok(error instanceof InvalidExecuteRequestError, `${field}: ${error}`);
          assert.ok(error.message.includes(field), `${error.message} names ${field}`);
          return true;
        });
      }
    },
  },
  {
    name: "List returns running and finished executions until they are forgotten",
    async run({ client, request }) {
      const running = await request({ durationMs: 60_000 });
      const finished = await request({ durationMs: 0, exitCode: 5 });
      await client.execute(running);
      await client.execute(finished);
      await until("the short one is over", async () => (await find(client, finished))?.exit !== undefined);
      const runningSummary = await find(client, running);
      assert.ok(runningSummary !== undefined && runningSummary.exit === undefined && runningSummary.startTime > 0);
      const finishedSummary = await find(client, finished);
      assert.equal(finishedSummary?.exit?.exitCode, 5);
      assert.ok((finishedSummary?.exitTime ?? 0) >= (finishedSummary?.startTime ?? Number.NaN));
      await client.forget(finished);
      assert.equal(await find(client, finished), undefined);
      await client.cancel(running, 0);
      await client.forget(running);
      assert.equal(await find(client, running), undefined);
    },
  },
  {
    name: "Forget rejects a running execution and ignores an unknown one",
    async run({ client, request }) {
      const execution = await request({ durationMs: 60_000 });
      await client.execute(execution);
      await assert.rejects(client.forget(execution), StillRunningError);
      await client.cancel(execution, 0);
      await client.forget(execution);
      await client.forget(execution);
    },
  },
  {
    name: "a forgotten attempt never starts again, but the next attempt does",
    async run({ client, request }) {
      const execution = await request({ durationMs: 0 });
      await client.execute(execution);
      await eventsOf(client, execution);
      await client.forget(execution);
      await assert.rejects(client.execute(execution), AttemptEndedError);
      assert.deepEqual(await client.execute({ ...execution, attempt: 2 }), { alreadyRunning: false });
    },
  },
];
