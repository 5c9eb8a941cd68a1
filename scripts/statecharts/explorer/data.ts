/** The data that `collect.ts` embeds in the explorer page. */
import type { AnyEventObject } from "xstate";
import type { Diagram } from "#machines/lib/diagram.ts";
import type { NestedStatechart } from "#machines/lib/hierarchy.ts";
import type { StatelyState } from "../stately.ts";

export interface Location {
  readonly file: string;
  readonly line: number;
}

export type ChangeType = "added" | "removed" | "changed";

/** A function or value that a transition uses, and that differs between the revisions. */
export interface ChangedCode {
  readonly name: string;
  /** Where this revision defines the function, or reads the value. */
  readonly source: Location | undefined;
  readonly diff: readonly string[];
}

export interface TransitionData {
  readonly source: Location | undefined;
  readonly actions: readonly string[];
  /** How the transition differs from the other revision. */
  readonly change:
    | { readonly type: ChangeType; readonly details: readonly string[]; readonly code: readonly ChangedCode[] }
    | undefined;
}

export interface StatechartData {
  readonly chart: NestedStatechart;
  /** One layout for each combination of collapsed parents, by {@link layoutKey}. */
  readonly layouts: Readonly<Record<string, Diagram>>;
  /** By the ID of the flattened transition. */
  readonly transitions: Readonly<Record<string, TransitionData>>;
  /** The observers or senders of each event. */
  readonly eventSources: Readonly<Record<string, readonly (Location & { readonly role: string })[]>>;
  readonly changedStates: Readonly<Record<string, ChangeType>>;
  /** The sample events of the model tests. */
  readonly samples: readonly AnyEventObject[];
  readonly tests: readonly { readonly file: string; readonly purpose: string }[];
  readonly stately: StatelyState;
}

export interface RevisionData {
  /** The Git ref, or "working tree". */
  readonly label: string;
  readonly charts: readonly StatechartData[];
  /** The text of the source files and tests, by their path from the repository root. */
  readonly files: Readonly<Record<string, string>>;
}

export type Side = "before" | "after";

export interface ExplorerData {
  readonly before?: RevisionData;
  readonly after: RevisionData;
  /** The changed files in the programs that run the statecharts. */
  readonly changedFiles: readonly string[];
  /** The statecharts that differ between the revisions. */
  readonly changed: Readonly<Record<string, ChangeType>>;
}

/** Identifies a set of collapsed parents. A parent inside a collapsed parent makes no difference. */
export function layoutKey({ states }: NestedStatechart, collapsed: readonly string[]): string {
  return states
    .filter(({ name, parents }) => collapsed.includes(name) && !parents.some((parent) => collapsed.includes(parent)))
    .map(({ name }) => name)
    .join();
}

/** Each of these parents doubles the number of layouts, so a phase always shows its substates. */
export function collapsibleStates({ name: root, states }: NestedStatechart): NestedStatechart["states"] {
  const phases = states.flatMap(({ substate, parents }) => (substate ? parents.slice(-1) : []));
  return states.filter(({ name, kind }) => kind === "parent" && name !== root && !phases.includes(name));
}
