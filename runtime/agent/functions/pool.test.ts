import { expect, test } from "vitest";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { CallFailedError, type FunctionAnswer, type FunctionCall } from "./call.ts";
import { type PoolSettings, WorkerPool } from "./pool.ts";
import type { Worker } from "./worker.ts";

/** A worker whose calls are answered by the test. */
class ScriptedWorker implements Worker {
  readonly name: number;
  readonly asked: { readonly call: FunctionCall; readonly reply: PromiseWithResolvers<FunctionAnswer> }[] = [];
  readonly #gone = Promise.withResolvers<string>();
  memoryBytes = 0;
  isGone = false;
  ended = false;
  broken: Error | undefined;
  app: Worker["app"];

  constructor(name: number) {
    this.name = name;
  }

  get calls() {
    return this.asked.length;
  }
  get gone(): Promise<string> {
    return this.#gone.promise;
  }
  async ready() {
    if (this.broken !== undefined) throw this.broken;
  }
  async call(call: FunctionCall) {
    if (this.isGone) throw new CallFailedError("WorkerLost", await this.gone);
    const reply = Promise.withResolvers<FunctionAnswer>();
    this.asked.push({ call, reply });
    return { answer: await reply.promise, free: Promise.resolve() };
  }
  close(reason: string) {
    this.isGone = true;
    this.#gone.resolve(reason);
    this.asked.at(-1)?.reply.reject(new CallFailedError("WorkerLost", reason));
  }
  answer(text = "") {
    this.asked.at(-1)?.reply.resolve({ contentType: "text/plain", body: Buffer.from(text) });
  }
}

async function pool(settings: Partial<PoolSettings> = {}, prepare: (worker: ScriptedWorker) => void = () => {}) {
  const clock = new VirtualClock();
  const workers: ScriptedWorker[] = [];
  const made = new WorkerPool({
    clock,
    logger: silentLogger,
    settings: { parallelism: 2, queueSize: 1, callMs: 1000, ...settings },
    changed() {},
    async start() {
      const worker = new ScriptedWorker(workers.length);
      prepare(worker);
      workers.push(worker);
      return {
        worker,
        async end() {
          worker.ended = true;
        },
      };
    },
  });
  await made.open();
  return { pool: made, workers, clock };
}

const call = (id: string): FunctionCall => ({ id, body: Buffer.alloc(0) });
const reasonOf = (work: Promise<unknown>) =>
  work.then(
    () => "answered",
    (error: unknown) => (error instanceof CallFailedError ? error.reason : String(error)),
  );
/** Runs all pending work that needs no timers. */
const settle = () => new Promise((resolve) => setImmediate(resolve));

test("each worker handles one call at a time, more start up to the limit, and then calls wait", async () => {
  const { pool: one, workers } = await pool();
  const calls = ["a", "b", "c", "d"].map((id) => reasonOf(one.call(call(id))));
  await settle();
  expect(workers.map(({ calls: count }) => count)).toEqual([1, 1]);
  expect(await calls[3]).toBe("TooManyCalls");
  expect(one.busy).toBe(3);
  workers[1]?.answer();
  await settle();
  expect(workers[1]?.asked.map(({ call: { id } }) => id)).toEqual(["b", "c"]);
  for (const worker of workers) worker.answer();
  expect(await Promise.all(calls.slice(0, 3))).toEqual(["answered", "answered", "answered"]);
  expect(one.busy).toBe(0);
});

test("calls one after the other stay with one worker", async () => {
  const { pool: one, workers } = await pool();
  for (const id of ["a", "b", "c"]) {
    const answer = one.call(call(id));
    await settle();
    workers[0]?.answer(id);
    expect(String((await answer).body)).toBe(id);
  }
  expect(workers).toHaveLength(1);
});

test("a worker that times out is stopped and replaced, and the waiting call is served", async () => {
  const { pool: one, workers, clock } = await pool({ parallelism: 1 });
  const hanging = reasonOf(one.call(call("hangs")));
  await settle();
  clock.advance(600);
  const waiting = reasonOf(one.call(call("waits")));
  clock.advance(400);
  expect(await hanging).toBe("CallTimeout");
  await settle();
  expect(workers.map(({ ended }) => ended)).toEqual([true, false]);
  workers[1]?.answer();
  expect(await waiting).toBe("answered");
});

test("a call that waits too long leaves the queue, and its worker is available to others", async () => {
  const { pool: one, workers, clock } = await pool({ parallelism: 1 });
  const first = reasonOf(one.call(call("long")));
  await settle();
  const waiting = reasonOf(one.call(call("waits")));
  clock.advance(1000);
  expect([await first, await waiting]).toEqual(["CallTimeout", "CallTimeout"]);
  await settle();
  const next = reasonOf(one.call(call("next")));
  await settle();
  workers[1]?.answer();
  expect(await next).toBe("answered");
});

test.each([
  ["has answered its number of calls", { maxCalls: 1 }, () => {}],
  [
    "has needed too much memory",
    { maxMemoryBytes: 10 },
    (worker: ScriptedWorker) => Object.assign(worker, { memoryBytes: 11 }),
  ],
  ["has left", {}, (worker: ScriptedWorker) => worker.close("killed")],
])("a worker that %s is replaced immediately", async (_, settings, after) => {
  const { pool: one, workers } = await pool(settings);
  const answer = reasonOf(one.call(call("a")));
  await settle();
  const [worker] = workers;
  worker?.answer();
  await answer;
  if (worker !== undefined) after(worker);
  const second = reasonOf(one.call(call("b")));
  await settle();
  for (const other of workers) other.answer();
  await second;
  await settle();
  expect(workers.length).toBeGreaterThan(1);
  expect(workers[0]?.ended).toBe(true);
});

test("a handler that cannot be loaded any more fails the calls that wait for it", async () => {
  let isBroken = false;
  const { pool: one, workers } = await pool({}, (worker) => {
    if (isBroken) worker.broken = new CallFailedError("HandlerFailed", "no module");
  });
  isBroken = true;
  workers[0]?.close("killed");
  await settle();
  expect(await reasonOf(one.call(call("a")))).toBe("HandlerFailed");
  isBroken = false;
  const next = reasonOf(one.call(call("b")));
  await settle();
  workers.at(-1)?.answer();
  expect(await next).toBe("answered");
});

test("a pool that rejects new calls finishes accepted ones, and a closed pool fails them all", async () => {
  const { pool: one, workers } = await pool({ parallelism: 1 });
  const first = reasonOf(one.call(call("a")));
  const second = reasonOf(one.call(call("b")));
  await settle();
  one.refuse("it ends");
  expect(await reasonOf(one.call(call("c")))).toBe("Finalizing");
  workers[0]?.answer();
  expect(await first).toBe("answered");
  one.close("it has ended");
  expect(await second).toBe("WorkerLost");
  expect(one.busy).toBe(0);
});

test("a worker that becomes ready after the pool was closed is stopped", async () => {
  const loading = Promise.withResolvers<void>();
  const made = await pool({}, (worker) => {
    if (worker.name === 1) worker.ready = () => loading.promise;
  });
  const calls = ["a", "b"].map((id) => reasonOf(made.pool.call(call(id))));
  await made.clock.elapse(0);
  made.pool.close("deleted");
  loading.resolve();
  await Promise.all([...calls, made.clock.elapse(0)]);
  expect(made.workers.map(({ ended }) => ended)).toEqual([true, true]);
});

test("an unread stream holds its slot no longer than the call timeout", async () => {
  const made = await pool({}, (worker) => {
    worker.call = async () => ({ answer: { contentType: "text/plain" }, free: new Promise(() => {}) });
  });
  await made.pool.call(call("a"));
  expect(made.pool.busy).toBe(1);
  await made.clock.elapse(1000);
  expect(made.pool.busy).toBe(0);
});

/** Crashes the latest worker, and returns how long the pool waits before it starts another. */
async function crash({ workers, clock }: Awaited<ReturnType<typeof pool>>): Promise<number> {
  const started = workers.length;
  workers.at(-1)?.close("crashed");
  await settle();
  let waitedMs = 0;
  for (; workers.length === started && waitedMs < 60_000; waitedMs += 250) await clock.elapse(250);
  return waitedMs;
}

test("a worker that keeps crashing restarts with a growing delay, until a worker survives a call", async () => {
  const made = await pool();
  const delays: number[] = [];
  for (let n = 0; n < 10; n++) delays.push(await crash(made));
  expect(delays).toEqual([0, 0, 250, 500, 1000, 2000, 4000, 8000, 10_000, 10_000]);
  const answer = made.pool.call(call("a"));
  await settle();
  made.workers.at(-1)?.answer();
  await answer;
  await settle();
  expect(await crash(made)).toBe(0);
});

test("calls do not shorten the delay; they time out with the reason, or are served afterwards even during a drain", async () => {
  const made = await pool({ callMs: 200 });
  await crash(made);
  await crash(made);
  made.workers.at(-1)?.close("crashed");
  await settle();
  const early = made.pool.call(call("early")).catch((error: Error) => error.message);
  await made.clock.elapse(200);
  expect(await early).toContain("keep crashing");
  expect(made.workers).toHaveLength(3);
  const late = reasonOf(made.pool.call(call("late")));
  made.pool.refuse("it ends");
  await made.clock.elapse(50);
  made.workers[3]?.answer();
  expect(await late).toBe("answered");
});

/** A pool whose workers are web applications. `cancelled` resolves when the application has given up a call. */
const appPool = (settings: Partial<PoolSettings>, cancelled = Promise.resolve()) =>
  pool({ appParallelism: 3, ...settings }, (worker) => {
    worker.app = { cancel: () => cancelled };
  });

const reply = (worker: ScriptedWorker | undefined, index: number) =>
  worker?.asked[index]?.reply.resolve({ contentType: "text/plain" });

test("a web application gets all concurrent calls in one worker, and then calls wait", async () => {
  const { pool: one, workers } = await appPool({});
  const calls = ["a", "b", "c", "d", "e"].map((id) => reasonOf(one.call(call(id))));
  expect(await calls[4]).toBe("TooManyCalls");
  await settle();
  expect(workers.map(({ calls: count }) => count)).toEqual([3]);
  reply(workers[0], 1);
  await settle();
  expect(workers.map(({ calls: count }) => count)).toEqual([4]);
});

test("a web application that has reached workerCalls finishes its calls while its successor takes new calls", async () => {
  const { pool: one, workers } = await appPool({ maxCalls: 2 });
  const calls = ["a", "b"].map((id) => reasonOf(one.call(call(id))));
  await settle();
  reply(workers[0], 0);
  await settle();
  void one.call(call("c"));
  await settle();
  expect(workers).toMatchObject([{ calls: 2, isGone: false }, { calls: 1 }]);
  reply(workers[0], 1);
  expect(await Promise.all(calls)).toEqual(["answered", "answered"]);
  await settle();
  expect(workers.map(({ ended }) => ended)).toEqual([true, false]);
});

test.each([
  ["keeps its worker if it gives the call up", Promise.resolve(), [false]],
  ["is replaced if it does not give the call up", new Promise<void>(() => {}), [true, false]],
])("a web application whose call times out %s", async (_, cancelled, ended) => {
  const { pool: one, workers, clock } = await appPool({}, cancelled);
  const hanging = reasonOf(one.call(call("hangs")));
  await settle();
  clock.advance(1000);
  expect(await hanging).toBe("CallTimeout");
  await settle();
  clock.advance(5000);
  await settle();
  expect(workers.map((worker) => worker.ended)).toEqual(ended);
});
