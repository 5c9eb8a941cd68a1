/** Draws the neighborhood of the changes to a statechart as a Mermaid flowchart, which GitHub renders in comments. */
import { isTerminalState, type TransitionModel } from "#machines/lib/describe.ts";
import { type Change, isRewording, latest, type StatechartDiff } from "./compare.ts";

type Mark = Change["type"] | "unchanged";

/**
 * Each mark has a color that is visible on light and dark backgrounds, and a sign for readers who cannot tell colors
 * apart.
 */
const styles: Readonly<Record<Mark, { color: string; arrow: string; sign: string }>> = {
  added: { color: "#1a7f37", arrow: "==>", sign: "+ " },
  removed: { color: "#cf222e", arrow: "-.->", sign: "− " },
  changed: { color: "#bf8700", arrow: "==>", sign: "~ " },
  unchanged: { color: "#8b949e", arrow: "-->", sign: "" },
};

/** With more changed transitions than this, unchanged ones would only add clutter. */
const maxChangesWithContext = 8;

/** Returns `undefined` if there is nothing to draw. */
export function picture(diff: StatechartDiff): string | undefined {
  // A helper that most transitions use has no neighborhood, and drawing its users would hide the other changes.
  const isWidespread = ({ kind, transitions }: Change) => kind === "code" && transitions.length > maxChangesWithContext;
  const changes = diff.changes.filter((change) => !isRewording(change) && !isWidespread(change));
  const stateMarks = new Map(changes.filter(({ kind }) => kind === "state").map(({ name, type }) => [name, type]));
  const marked = markTransitions(diff, changes);
  const states = [...new Set([...marked.flatMap(([{ from, to }]) => [from, to]), ...stateMarks.keys()])];
  if (states.length === 0) return undefined;

  const id = (state: string) => `s${states.indexOf(state)}`;
  const lines = ["flowchart TB"];
  for (const state of states) {
    const mark = stateMarks.get(state) ?? "unchanged";
    const label = `"${styles[mark].sign}${escapeLabel(state)}"`;
    lines.push(`  ${id(state)}${isTerminalState(latest(diff).model, state) ? `([${label}])` : `(${label})`}`);
    if (mark !== "unchanged") lines.push(`  style ${id(state)} stroke:${styles[mark].color},stroke-width:3px`);
  }
  const arrows = Map.groupBy(marked, ([{ from, to }, mark]) => `${id(from)} ${styles[mark].arrow} ${id(to)} ${mark}`);
  for (const [index, group] of [...arrows.values()].entries()) {
    const [{ from, to }, mark] = group[0] as (typeof marked)[number];
    const { arrow, sign, color } = styles[mark];
    const labels = group.map(([{ event, guard }]) => sign + escapeLabel(guard ? `${event} [${guard}]` : event));
    lines.push(`  ${id(from)} ${arrow}|"${labels.join("<br/>")}"| ${id(to)}`, `  linkStyle ${index} stroke:${color}`);
  }
  return lines.join("\n");
}

/**
 * Selects the changed transitions, the other branches of their events, and the transitions that lead to their states.
 */
function markTransitions(diff: StatechartDiff, changes: readonly Change[]): (readonly [TransitionModel, Mark])[] {
  const changed = new Set(changes.flatMap(({ transitions }) => transitions));
  const marked = [...changed].flatMap(({ before, after }): (readonly [TransitionModel, Mark])[] => {
    if (after !== undefined && before?.to === after.to) return [[after, "changed"]];
    return [...(before ? [[before, "removed"] as const] : []), ...(after ? [[after, "added"] as const] : [])];
  });
  if (changed.size > maxChangesWithContext) return marked;
  const isNeighbor = ({ from, to, event, changesState }: TransitionModel) =>
    marked.some(
      ([transition]) =>
        (changesState && to === transition.from) || (from === transition.from && event === transition.event),
    );
  const neighbors = diff.pairs
    .filter((pair) => !changed.has(pair))
    .map(latest)
    .filter(isNeighbor);
  return [...marked, ...neighbors.map((transition) => [transition, "unchanged"] as const)];
}

function escapeLabel(text: string): string {
  return text.replace(/["#&<>`\n]/g, (character) => `#${character.charCodeAt(0)};`);
}
