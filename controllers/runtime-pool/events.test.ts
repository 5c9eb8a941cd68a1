import { expect, test } from "vitest";
import type { RuntimeStatus } from "#api/kinds/runtime.ts";
import { eventsOf } from "./events.ts";

const status = (degraded: string | undefined, progressing: boolean): RuntimeStatus => ({
  conditions: [
    condition(
      "Degraded",
      degraded !== undefined,
      degraded === undefined ? "Healthy" : "PodsFailing",
      degraded ?? "fine",
    ),
    condition("Progressing", progressing, progressing ? "RolloutInProgress" : "RolloutComplete", "0 of 2"),
  ],
});

const condition = (type: string, isTrue: boolean, reason: string, message: string) => ({
  type,
  status: isTrue ? ("True" as const) : ("False" as const),
  reason,
  message,
  lastTransitionTime: "2026-01-01T00:00:00Z",
});

const cases: Record<string, { old: RuntimeStatus | undefined; now: RuntimeStatus; events: string[] }> = {
  "a pool that stays healthy emits no event": {
    old: status(undefined, false),
    now: status(undefined, false),
    events: [],
  },
  "a new pool emits no event": { old: undefined, now: status(undefined, true), events: [] },
  "a problem emits a warning": {
    old: status(undefined, false),
    now: status("no image", false),
    events: ["Warning PodsFailing no image"],
  },
  "the same problem is reported once": { old: status("no image", false), now: status("no image", false), events: [] },
  "a different problem is reported": {
    old: status("no image", false),
    now: status("no claim", false),
    events: ["Warning PodsFailing no claim"],
  },
  "a problem in the first status is reported": {
    old: undefined,
    now: status("no image", true),
    events: ["Warning PodsFailing no image"],
  },
  "recovery is reported": {
    old: status("no image", false),
    now: status(undefined, false),
    events: ["Normal Healthy fine"],
  },
  "the start of a rollout is reported": {
    old: status(undefined, false),
    now: status(undefined, true),
    events: ["Normal RolloutInProgress 0 of 2"],
  },
  "the end of a rollout is reported": {
    old: status(undefined, true),
    now: status(undefined, false),
    events: ["Normal RolloutComplete all Pods are up to date"],
  },
};

test.each(Object.entries(cases))("%s", (_, { old, now, events }) => {
  expect(eventsOf(old, now).map(({ type, reason, message }) => `${type} ${reason} ${message}`)).toEqual(events);
});
