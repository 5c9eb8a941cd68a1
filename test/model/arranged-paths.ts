import type { AnyMachineSnapshot } from "xstate";
import type { TransitionModel } from "#machines/lib/describe.ts";
import { step } from "#machines/lib/settle.ts";
import { stableJson } from "#util/json.ts";
import type { AnyArrangements, Event, Scene } from "./arrangements/arranged.ts";
import type { modelled } from "./models.ts";
import { drawnTransition } from "./replay.ts";

type Modelled = (typeof modelled)[number];

export interface ArrangedStep {
  readonly event: Event;
  readonly from: string;
  /** Undefined if every branch's guard rejects the event. */
  readonly transition: TransitionModel | undefined;
}

/** A path through a statechart in one scene. */
export interface ArrangedPath {
  readonly scene: Scene;
  readonly steps: readonly ArrangedStep[];
}

interface PathPrefix {
  readonly snapshot: AnyMachineSnapshot;
  readonly steps: readonly ArrangedStep[];
}

/** More events than any component sends in a row on its own. */
const maxFollowing = 12;

/** For every scene, returns the shortest path to each reachable snapshot, extended by each event that the scene offers there. */
export function arrangedPaths(of: Modelled, arrangements: AnyArrangements): ArrangedPath[] {
  return arrangements.scenes.flatMap((scene) => {
    const essence = (snapshot: AnyMachineSnapshot) => stableJson(of.walk.essence(snapshot));
    const known = new Set([essence(scene.start)]);
    const open: PathPrefix[] = [{ snapshot: scene.start, steps: [] }];
    const paths: ArrangedPath[] = [];
    for (let place = open.shift(); place !== undefined; place = open.shift()) {
      for (const event of scene.events(place.snapshot)) {
        const end = follow(of, scene, place, event);
        paths.push({ scene, steps: end.steps });
        const key = essence(end.snapshot);
        if (known.has(key)) continue;
        known.add(key);
        open.push(end);
      }
    }
    return paths;
  });
}

/** Applies an event, and then the events that the components send automatically after it. */
function follow(of: Modelled, scene: Scene, from: PathPrefix, first: Event): PathPrefix {
  let { snapshot } = from;
  const steps = [...from.steps];
  let event: Event | undefined = first;
  for (let count = 0; event !== undefined; count++) {
    if (count > maxFollowing) throw new RangeError(`${of.name}: "${scene.name}" does not come to rest`);
    const transition = drawnTransition(of.machine, snapshot, event);
    steps.push({ event, from: String(snapshot.value), transition });
    snapshot = step(of.machine, snapshot, event).snapshot;
    event = scene.follows?.(snapshot, event);
  }
  return { snapshot, steps };
}

/** Returns what a path covers: transitions by id, and rejections by state and event. */
export function shownBy({ steps }: ArrangedPath): string[] {
  return steps.map(({ event, from, transition }) => transition?.id ?? `${from} ${event.type} refused`);
}

/** Selects a small subset of the paths that still covers everything that is wanted. */
export function cover(paths: readonly ArrangedPath[], isWanted: (id: string) => boolean = () => true): ArrangedPath[] {
  const left = new Set(paths.flatMap(shownBy).filter(isWanted));
  const chosen: ArrangedPath[] = [];
  while (left.size > 0) {
    const gain = (path: ArrangedPath) => new Set(shownBy(path).filter((id) => left.has(id))).size;
    const best = paths.reduce((a, b) => {
      const more = gain(b) - gain(a);
      return more > 0 || (more === 0 && b.steps.length < a.steps.length) ? b : a;
    });
    chosen.push(best);
    for (const id of shownBy(best)) left.delete(id);
  }
  return chosen;
}

/** Formats a path for a test name. */
export function nameOf(path: ArrangedPath): string {
  return `${path.scene.name}: ${shownBy(path).join(", ")}`;
}
