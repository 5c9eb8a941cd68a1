import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { getShortestPaths } from "xstate/graph";
import { stableJson } from "#util/json.ts";
import type { Walk } from "./samples/samples.ts";

interface Event {
  readonly type: string;
}

/** Paths with a common prefix. Each path is `prefix` from `start`, followed by one of `tails`. */
export interface Paths {
  readonly start: AnyMachineSnapshot;
  readonly prefix: readonly Event[];
  readonly tails: readonly Event[];
}

/** Counts the paths. */
export function count(list: readonly Paths[]): number {
  return list.reduce((sum, { tails }) => sum + tails.length, 0);
}

interface GraphStep {
  readonly event: Event;
}

/** The first step of a generated path only marks its start. */
function eventsOf(steps: readonly GraphStep[]): Event[] {
  return steps.map((step) => step.event).filter((event) => event.type !== "xstate.init");
}

/**
 * Returns the shortest path to each snapshot that the samples can reach (distinguished by `essence`), extended by every
 * sample, whether or not the statechart handles it. The paths therefore cover every transition and every guard
 * rejection.
 */
export function coveringPaths(machine: AnyStateMachine, walk: Walk, starts: readonly AnyMachineSnapshot[]): Paths[] {
  const events = Object.values(walk.samples).flat();
  return starts.flatMap((start) => {
    const options = {
      events,
      fromState: start,
      serializeState: (snapshot: AnyMachineSnapshot) => stableJson(walk.essence(snapshot)),
    };
    return getShortestPaths(machine, options).map((path) => {
      return { start, prefix: eventsOf(path.steps as unknown as readonly GraphStep[]), tails: events };
    });
  });
}
