import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import type { WatchEvent } from "#api/meta.ts";
import { runs } from "#api/resources.ts";
import { aRun } from "#cli/testing/objects.ts";
import { createClient } from "#clients/client.ts";
import { failure, StatusError, type Transport, TransportError } from "#kube/transport.ts";
import { eventually } from "#system/testing/eventually.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { DeletedError, watchObject } from "./watch-object.ts";

/** The server's responses, in order. A GET receives a Run or an error, and a watch receives events. */
type ScriptedResponse = Run | Error | readonly (WatchEvent<Run> | Error)[];

function scripted(responses: ScriptedResponse[]): Transport {
  const next = () => {
    const response = responses.shift();
    if (response === undefined) throw new Error("the script has no more responses");
    if (response instanceof Error) throw response;
    return response;
  };

  async function* events(list: readonly (WatchEvent<Run> | Error)[]) {
    for (const event of list) {
      if (event instanceof Error) throw event;

      yield event;
    }
  }

  return {
    request: async <T>() => next() as T,
    stream: async <T>() => events(next() as readonly (WatchEvent<Run> | Error)[]) as AsyncIterable<T>,
    close: async () => {},
  };
}

const run = (phase: "Running" | "Succeeded", uid = "1"): Run => {
  const object = aRun("a", { phase });
  return { ...object, metadata: { ...object.metadata, uid, resourceVersion: "5" } };
};

const modified = (object: Run): WatchEvent<Run> => ({ type: "MODIFIED", object });
const unavailable = new TransportError("connection refused");
const status = (code: number, reason: string) => new StatusError(failure(code, reason, reason));

async function watch(responses: ScriptedResponse[], signal?: AbortSignal) {
  const clock = new VirtualClock();
  const phases: (string | undefined)[] = [];
  const watching = watchObject(
    runs,
    { name: "a", namespace: "default" },
    {
      until: (object) => object.status?.phase === "Succeeded",
      onChange: (object) => phases.push(object.status?.phase),
      ...(signal && { signal }),
    },
    { client: createClient(scripted(responses)), clock, random: seededRandom(1) },
  );
  let isSettled = false;
  const result = watching.then(
    (object) => object?.status?.phase,
    (error: unknown) => error,
  );
  void result.then(() => {
    isSettled = true;
  });
  for (let tick = 0; tick < 100 && !isSettled; tick++) await clock.advance(1000);
  return { result: await result, phases };
}

test("does not watch if the condition already holds", async () => {
  expect(await watch([run("Succeeded")])).toEqual({ result: "Succeeded", phases: ["Succeeded"] });
});

test("reports each change until the condition holds", async () => {
  const events = [modified(run("Running")), modified(run("Succeeded")), modified(run("Running"))];
  expect(await watch([run("Running"), events])).toMatchObject({
    result: "Succeeded",
    phases: ["Running", "Running", "Succeeded"],
  });
});

const breaks: Record<string, ScriptedResponse[]> = {
  "a watch that ends": [[]],
  "a watch that breaks": [[unavailable]],
  "a version that is too old": [[{ type: "ERROR", object: failure(410, "Expired", "too old") } as never]],
  "a server that is temporarily unavailable": [[unavailable], unavailable, status(503, "ServiceUnavailable")],
  "a server that is busy": [[status(429, "TooManyRequests")]],
};

test.each(Object.entries(breaks))("retries after %s", async (_, responses) => {
  expect((await watch([run("Running"), ...responses, run("Succeeded")])).result).toBe("Succeeded");
});

const ends: Record<string, ScriptedResponse[]> = {
  "an object that is deleted": [run("Running"), [{ type: "DELETED", object: run("Running") }]],
  "an object that was deleted meanwhile": [run("Running"), [unavailable], status(404, "NotFound")],
  "an object that was replaced": [run("Running"), [unavailable], run("Succeeded", "2")],
};

test.each(Object.entries(ends))("stops waiting for %s", async (_, responses) => {
  expect((await watch(responses)).result).toBeInstanceOf(DeletedError);
});

test("fails immediately if the object never existed or the server never responded", async () => {
  expect((await watch([status(404, "NotFound")])).result).toMatchObject({ code: 404 });
  expect((await watch([unavailable])).result).toBe(unavailable);
  expect((await watch([run("Running"), [], status(403, "Forbidden")])).result).toMatchObject({ code: 403 });
});

test("returns no result when the signal is aborted", async () => {
  expect((await watch([run("Running")], AbortSignal.abort())).result).toBeUndefined();
});

test("reopens watches that end immediately with increasing delays", async () => {
  const responses = Array.from({ length: 10 }, () => [run("Running"), []]).flat();
  const clock = new VirtualClock();
  const pauses: number[] = [];
  const watching = watchObject(
    runs,
    { name: "a", namespace: "default" },
    { until: ({ status }) => status?.phase === "Succeeded" },
    {
      client: createClient(scripted([...responses, run("Succeeded")])),
      clock,
      random: { ...seededRandom(1), next: () => 0.5 },
    },
  );
  while (pauses.length < 10) {
    await eventually("it waits", () => clock.pending > 0);
    pauses.push((clock.nextDue() ?? 0) - clock.now());
    clock.runNext();
  }

  expect((await watching)?.status?.phase).toBe("Succeeded");
  expect(pauses).toEqual([100, 200, 400, 800, 1600, 3200, 5000, 5000, 5000, 5000]);
});
