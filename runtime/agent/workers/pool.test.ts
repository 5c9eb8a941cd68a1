import { expect, test } from "vitest";
import { silentLogger } from "#system/silent-logger.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { CallFailedError, type FunctionCall, type FunctionResponse } from "./call.ts";
import { type PoolSettings, WorkerPool } from "./pool.ts";
import type { Worker } from "./worker.ts";

/** A worker whose calls are completed by the test. */
class ScriptedWorker implements Worker {
  readonly name: number;
  readonly received: { readonly call: FunctionCall; readonly reply: PromiseWithResolvers<FunctionResponse> }[] = [];
  readonly #disconnected = Promise.withResolvers<string>();
  memoryBytes = 0;
  isDisconnected = false;
  ended = false;
  broken: Error | undefined;
  app: Worker["app"];

  constructor(name: number) {
    this.name = name;
  }

  get calls() {
    return this.received.length;
  }
  get disconnected(): Promise<string> {
    return this.#disconnected.promise;
  }
  async ready() {
    if (this.broken !== undefined) throw this.broken;
  }
  async call(call: FunctionCall) {
    if (this.isDisconnected) throw new CallFailedError("WorkerLost", await this.disconnected);

    const reply = Promise.withResolvers<FunctionResponse>();
    this.received.push({ call, reply });
    return { response: await reply.promise, free: Promise.resolve() };
  }
  close(reason: string) {
    this.isDisconnected = true;
    this.#disconnected.resolve(reason);
    this.received.at(-1)?.reply.reject(new CallFailedError("WorkerLost", reason));
  }
  respond(text = "") {
    this.received.at(-1)?.reply.resolve({ contentType: "text/plain", body: Buffer.from(text) });
  }
}

async function createPool(settings: Partial<PoolSettings> = {}, prepare: (worker: ScriptedWorker) => void = () => {}) {
  const clock = new VirtualClock();
  const workers: ScriptedWorker[] = [];
  const pool = new WorkerPool({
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
  await pool.open();
  return { pool, workers, clock };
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
  const { pool, workers } = await createPool();
  const calls = ["a", "b", "c", "d"].map((id) => reasonOf(pool.call(call(id))));
  await settle();
  expect(workers.map(({ calls: count }) => count)).toEqual([1, 1]);
  expect(await calls[3]).toBe("TooManyCalls");
  expect(pool.busy).toBe(3);
  workers[1]?.respond();
  await settle();
  expect(workers[1]?.received.map(({ call: { id } }) => id)).toEqual(["b", "c"]);
  for (const worker of workers) worker.respond();
  expect(await Promise.all(calls.slice(0, 3))).toEqual(["answered", "answered", "answered"]);
  expect(pool.busy).toBe(0);
});

test("calls one after the other stay with one worker", async () => {
  const { pool, workers } = await createPool();
  for (const id of ["a", "b", "c"]) {
    const response = pool.call(call(id));
    await settle();
    workers[0]?.respond(id);
    expect(String((await response).body)).toBe(id);
  }

  expect(workers).toHaveLength(1);
});

test("a worker that times out is stopped and replaced, and the waiting call is served", async () => {
  const { pool, workers, clock } = await createPool({ parallelism: 1 });
  const hanging = reasonOf(pool.call(call("hangs")));
  await settle();
  clock.advance(600);
  const waiting = reasonOf(pool.call(call("waits")));
  clock.advance(400);
  expect(await hanging).toBe("CallTimeout");
  await settle();
  expect(workers.map(({ ended }) => ended)).toEqual([true, false]);
  workers[1]?.respond();
  expect(await waiting).toBe("answered");
});

test("a call that waits too long leaves the queue, and its worker is available to others", async () => {
  const { pool, workers, clock } = await createPool({ parallelism: 1 });
  const first = reasonOf(pool.call(call("long")));
  await settle();
  const waiting = reasonOf(pool.call(call("waits")));
  clock.advance(1000);
  expect([await first, await waiting]).toEqual(["CallTimeout", "CallTimeout"]);
  await settle();
  const next = reasonOf(pool.call(call("next")));
  await settle();
  workers[1]?.respond();
  expect(await next).toBe("answered");
});

test.each([
  ["has served its maximum number of calls", { maxCalls: 1 }, () => {}],
  [
    "has needed too much memory",
    { maxMemoryBytes: 10 },
    (worker: ScriptedWorker) => Object.assign(worker, { memoryBytes: 11 }),
  ],
  ["has left", {}, (worker: ScriptedWorker) => worker.close("killed")],
])("a worker that %s is replaced immediately", async (_, settings, after) => {
  const { pool, workers } = await createPool(settings);
  const response = reasonOf(pool.call(call("a")));
  await settle();
  const [worker] = workers;
  worker?.respond();
  await response;
  if (worker !== undefined) after(worker);

  const second = reasonOf(pool.call(call("b")));
  await settle();
  for (const other of workers) other.respond();
  await second;
  await settle();
  expect(workers.length).toBeGreaterThan(1);
  expect(workers[0]?.ended).toBe(true);
});

test("a handler that cannot be loaded any more fails the calls that wait for it", async () => {
  let isBroken = false;
  const { pool, workers } = await createPool({}, (worker) => {
    if (isBroken) worker.broken = new CallFailedError("HandlerFailed", "no module");
  });
  isBroken = true;
  workers[0]?.close("killed");
  await settle();
  expect(await reasonOf(pool.call(call("a")))).toBe("HandlerFailed");
  isBroken = false;
  const next = reasonOf(pool.call(call("b")));
  await settle();
  workers.at(-1)?.respond();
  expect(await next).toBe("answered");
});

test("a pool that rejects new calls finishes accepted ones, and a closed pool fails them all", async () => {
  const { pool, workers } = await createPool({ parallelism: 1 });
  const first = reasonOf(pool.call(call("a")));
  const second = reasonOf(pool.call(call("b")));
  await settle();
  pool.stopAccepting("it ends");
  expect(await reasonOf(pool.call(call("c")))).toBe("Finalizing");
  workers[0]?.respond();
  expect(await first).toBe("answered");
  pool.close("it has ended");
  expect(await second).toBe("WorkerLost");
  expect(pool.busy).toBe(0);
});

test("a worker that becomes ready after the pool was closed is stopped", async () => {
  const loading = Promise.withResolvers<void>();
  const fixture = await createPool({}, (worker) => {
    if (worker.name === 1) worker.ready = () => loading.promise;
  });
  const calls = ["a", "b"].map((id) => reasonOf(fixture.pool.call(call(id))));
  await fixture.clock.elapse(0);
  fixture.pool.close("deleted");
  loading.resolve();
  await Promise.all([...calls, fixture.clock.elapse(0)]);
  expect(fixture.workers.map(({ ended }) => ended)).toEqual([true, true]);
});

test("an unread stream holds its slot no longer than the call timeout", async () => {
  const fixture = await createPool({}, (worker) => {
    worker.call = async () => ({ response: { contentType: "text/plain" }, free: new Promise(() => {}) });
  });
  await fixture.pool.call(call("a"));
  expect(fixture.pool.busy).toBe(1);
  await fixture.clock.elapse(1000);
  expect(fixture.pool.busy).toBe(0);
});

/** Crashes the latest worker, and returns how long the pool waits before it starts another. */
async function crash({ workers, clock }: Awaited<ReturnType<typeof createPool>>): Promise<number> {
  const started = workers.length;
  workers.at(-1)?.close("crashed");
  await settle();
  let waitedMs = 0;
  for (; workers.length === started && waitedMs < 60_000; waitedMs += 250) await clock.elapse(250);
  return waitedMs;
}

test("a worker that keeps crashing restarts with a growing delay, until a worker survives a call", async () => {
  const fixture = await createPool();
  const delays: number[] = [];
  for (let n = 0; n < 10; n++) delays.push(await crash(fixture));
  expect(delays).toEqual([0, 0, 250, 500, 1000, 2000, 4000, 8000, 10_000, 10_000]);
  const response = fixture.pool.call(call("a"));
  await settle();
  fixture.workers.at(-1)?.respond();
  await response;
  await settle();
  expect(await crash(fixture)).toBe(0);
});

test("calls do not shorten the delay; they time out with the reason, or are served afterwards even during a drain", async () => {
  const fixture = await createPool({ callMs: 200 });
  await crash(fixture);
  await crash(fixture);
  fixture.workers.at(-1)?.close("crashed");
  await settle();
  const early = fixture.pool.call(call("early")).catch((error: Error) => error.message);
  await fixture.clock.elapse(200);
  expect(await early).toContain("keep crashing");
  expect(fixture.workers).toHaveLength(3);
  const late = reasonOf(fixture.pool.call(call("late")));
  fixture.pool.stopAccepting("it ends");
  await fixture.clock.elapse(50);
  fixture.workers[3]?.respond();
  expect(await late).toBe("answered");
});

/** A pool whose workers are web applications. `cancelled` resolves when the application has given up a call. */
const createAppPool = (settings: Partial<PoolSettings>, cancelled = Promise.resolve()) =>
  createPool({ appParallelism: 3, ...settings }, (worker) => {
    worker.app = { cancel: () => cancelled };
  });

const reply = (worker: ScriptedWorker | undefined, index: number) =>
  worker?.received[index]?.reply.resolve({ contentType: "text/plain" });

test("a web application gets all concurrent calls in one worker, and then calls wait", async () => {
  const { pool, workers } = await createAppPool({});
  const calls = ["a", "b", "c", "d", "e"].map((id) => reasonOf(pool.call(call(id))));
  expect(await calls[4]).toBe("TooManyCalls");
  await settle();
  expect(workers.map(({ calls: count }) => count)).toEqual([3]);
  reply(workers[0], 1);
  await settle();
  expect(workers.map(({ calls: count }) => count)).toEqual([4]);
});

test("a web application that has reached workerCalls finishes its calls while its successor takes new calls", async () => {
  const { pool, workers } = await createAppPool({ maxCalls: 2 });
  const calls = ["a", "b"].map((id) => reasonOf(pool.call(call(id))));
  await settle();
  reply(workers[0], 0);
  await settle();
  void pool.call(call("c"));
  await settle();
  expect(workers).toMatchObject([{ calls: 2, isDisconnected: false }, { calls: 1 }]);
  reply(workers[0], 1);
  expect(await Promise.all(calls)).toEqual(["answered", "answered"]);
  await settle();
  expect(workers.map(({ ended }) => ended)).toEqual([true, false]);
});

test.each([
  ["keeps its worker if it gives the call up", Promise.resolve(), [false]],
  ["is replaced if it does not give the call up", new Promise<void>(() => {}), [true, false]],
])("a web application whose call times out %s", async (_, cancelled, ended) => {
  const { pool, workers, clock } = await createAppPool({}, cancelled);
  const hanging = reasonOf(pool.call(call("hangs")));
  await settle();
  clock.advance(1000);
  expect(await hanging).toBe("CallTimeout");
  await settle();
  clock.advance(5000);
  await settle();
  expect(workers.map((worker) => worker.ended)).toEqual(ended);
});
