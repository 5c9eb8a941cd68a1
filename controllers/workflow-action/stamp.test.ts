import { expect, test } from "vitest";
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { annotations, labels } from "#api/labels.ts";
import { stamp } from "./stamp.ts";

const stop = (creator?: string) =>
  ({
    metadata: { annotations: { [annotations.creator]: creator } },
    spec: { action: "Stop" },
  }) as unknown as WorkflowAction;

const metadata = {
  name: "run",
  uid: "u",
  labels: { [labels.action]: "Stop", [labels.actor]: "ann" },
  annotations: { [annotations.actor]: "ann" },
};

test("a run that already records the action is not rewritten", () => {
  expect(stamp({ metadata }, stop("ann"))).toBeUndefined();
});

test.each([
  ["bob", "bob"],
  [undefined, null],
])("the action of %s replaces the previous actor", (creator, actor) => {
  expect(stamp({ metadata }, stop(creator))).toMatchObject({
    metadata: { uid: "u", labels: { [labels.actor]: actor }, annotations: { [annotations.actor]: actor } },
  });
});

test("an action without a creator records the authenticated user", () => {
  const action = { ...stop(), spec: { ...stop().spec, requester: { username: "kim" } } };

  expect(stamp({ metadata }, action)).toMatchObject({
    metadata: { labels: { [labels.actor]: "kim" }, annotations: { [annotations.actor]: "kim" } },
  });
});
