import { beforeEach, expect, test } from "vitest";
import { runs } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { type ApiRequest, failure, StatusError } from "#kube/transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { eventually } from "#system/testing/eventually.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { type Changes, SharedWatches } from "./shared-watches.ts";

const selection = { resource: "runs", namespace: "default" } as const;

let api: FakeApi;
let clock: VirtualClock;
let watches: SharedWatches;
beforeEach(() => {
  api = new FakeApi();
  clock = new VirtualClock();
  watches = new SharedWatches({ clock, random: seededRandom(1), logger: silentLogger });
});

/** A fake viewer that records its messages and has configurable access. */
class Viewer {
  allowed = true;
  isThrottled = false;
  readonly received: Changes[] = [];
  readonly #transport = memoryTransport(api, clock);
  readonly client = createClient({
    ...this.#transport,
    request: async <T>(request: ApiRequest) => {
      if (!request.path.endsWith("/selfsubjectaccessreviews")) {
        this.#check();
        return this.#transport.request<T>(request);
      }

      if (this.isThrottled) throw new StatusError(failure(429, "TooManyRequests", "slow down"));
      return { status: { allowed: this.allowed } } as T;
    },
    stream: async <T>(request: ApiRequest) => {
      this.#check();
      return this.#transport.stream<T>(request);
    },
  });

  #check(): void {
    if (!this.allowed) throw new StatusError(failure(403, "Forbidden", "no"));
  }

  join() {
    return watches.join(this.client, selection, (changes) => this.received.push(changes));
  }

  /** Resolves when the viewer has received the named Run. */
  async waitFor(name: string): Promise<void> {
    const predicate = () => {
      clock.advance(50);
      return this.received.some(({ set = [] }) => set.some(({ metadata }) => metadata.name === name));
    };

    await eventually(`notified of ${name}`, predicate);
  }
}

/** Resolves when the upstream watch is open. */
const opened = () =>
  eventually("the watch is open", () => {
    clock.advance(10);
    return api.watches === 1;
  });

const create = (name: string) =>
  createClient(memoryTransport(api, clock))
    .of(runs)
    .create({ metadata: { name, namespace: "default" }, spec: { runtime: "bash" } });

test("authorized viewers of a selection share one watch, and others receive nothing", async () => {
  await create("before");
  const ann = new Viewer();
  const bob = new Viewer();
  const eve = new Viewer();
  eve.allowed = false;
  await ann.join();
  await bob.join();
  await expect(eve.join()).rejects.toThrow("you do not have permission to list runs.kruntimes.io in namespace default");
  await Promise.all([ann.waitFor("before"), bob.waitFor("before")]);
  await opened();
  await create("after");
  await Promise.all([ann.waitFor("after"), bob.waitFor("after")]);
  expect(watches.size).toBe(1);
  expect(api.watches).toBe(1);
  expect(eve.received).toEqual([]);
  watches.close();
});

test("the first list succeeds without a retry", async () => {
  const ann = new Viewer();
  await ann.join();
  await eventually("ann has the list", () => ann.received.length > 0);
  expect(ann.received).toEqual([{ synced: true }]);
  watches.close();
});

test("the watch switches to another viewer's permissions when the viewer who opened it leaves", async () => {
  const ann = new Viewer();
  const bob = new Viewer();
  const leave = await ann.join();
  await bob.join();
  await opened();
  leave();
  await create("later");
  await bob.waitFor("later");
  expect(ann.received.some(({ set }) => set !== undefined)).toBe(false);
  watches.close();
});

test("a viewer who loses permission receives only an error, and other viewers are unaffected", async () => {
  const ann = new Viewer();
  const bob = new Viewer();
  await ann.join();
  await bob.join();
  await opened();
  ann.allowed = false;
  clock.advance(300_000);
  await eventually("ann is notified", () => ann.received.at(-1)?.error?.code === 403);
  const before = ann.received.length;
  await create("secret");
  await bob.waitFor("secret");
  expect(ann.received).toHaveLength(before);
  watches.close();
});

test("a viewer whose permissions cannot be checked is removed from the watch", async () => {
  const ann = new Viewer();
  const bob = new Viewer();
  await ann.join();
  await bob.join();
  await opened();
  bob.isThrottled = true;
  clock.advance(300_000);
  await eventually("bob gets an error", () => bob.received.at(-1)?.error);
  await create("secret");
  await ann.waitFor("secret");
  expect(bob.received.at(-1)?.error).toMatchObject({
    code: 503,
    message: "could not check your permissions: slow down",
  });
  watches.close();
});

test("a watch without viewers ends as soon as the cluster rejects the last viewer's token", async () => {
  const ann = new Viewer();
  const bob = new Viewer();
  const annLeaves = await ann.join();
  const bobLeaves = await bob.join();
  await opened();
  annLeaves();
  bobLeaves();
  bob.allowed = false;
  await clock.elapse(5000);
  expect(watches.size).toBe(0);
});

test("the watch stays open briefly after the last viewer leaves, in case one returns", async () => {
  const ann = new Viewer();
  const leave = await ann.join();
  await opened();
  leave();
  clock.advance(5000);
  expect(watches.size).toBe(1);
  await (await ann.join())();
  clock.advance(10_001);
  expect(watches.size).toBe(0);
  await eventually("the watch is closed", () => api.watches === 0);
});
