import { expect, test } from "vitest";
import type { KubeObject } from "#api/meta.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { sourcesOf } from "#test/support/sources.ts";
import { DeletionTracker } from "./deletions.ts";

const object = { metadata: { name: "a", uid: "uid" } } as KubeObject;
const rejected = (code: number) => new StatusError(failure(code, "Rejected", "the request was rejected"));

test.each([
  ["accepted", undefined, "controller"],
  ["not answered", new Error("connection reset"), "controller"],
  ["failed with a timeout", rejected(504), "controller"],
  ["rejected because the object no longer exists", rejected(404), "other client"],
  ["rejected because the object has changed", rejected(409), "other client"],
])("if a deletion is %s, it is logged once, whenever the watch reports it", async (_, error, deleter) => {
  for (const isWatchFirst of [true, false]) {
    const tracker = new DeletionTracker();
    const lines: string[] = [];
    const reportDeletion = () => {
      tracker.observe("uid", () => lines.push("other client"));
      tracker.forget("uid");
    };

    const request = async () => {
      if (isWatchFirst) reportDeletion();
      if (error !== undefined) throw error;
    };

    const thrown = await tracker.track(object, request, () => lines.push("controller")).catch((cause) => cause);
    if (!isWatchFirst) reportDeletion();

    expect(thrown).toBe(error);
    expect(lines).toEqual([deleter]);
  }
});

test("a deletion that is repeated before the watch reports it is logged once", async () => {
  const tracker = new DeletionTracker();
  let lines = 0;
  const remove = () =>
    tracker.track(
      object,
      async () => {},
      () => lines++,
    );
  await remove();
  await remove();
  expect(lines).toBe(1);
});

test("the controllers delete objects only through the function that logs the reason", async () => {
  const deletion = /\.delete\([^;]*\bpreconditions\b|\.of\(\w+\)\.delete\(|[cC]lient\.delete\(/;
  const files = [...(await sourcesOf("controllers", "add-ons/*/controller"))]
    .filter(([, text]) => deletion.test(text))
    .map(([file]) => file);
  expect(files).toEqual([expect.stringContaining("decision-log/deletions.ts")]);
});
