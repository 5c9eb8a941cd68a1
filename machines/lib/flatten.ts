interface Node {
  readonly on?: object | undefined;
  readonly states?: object | undefined;
}

/** Names of the atomic states, however deep. */
type Leaves<States> = {
  [Name in keyof States]: States[Name] extends { readonly states: infer Inner } ? Leaves<Inner> : Name;
}[keyof States];

/**
 * The states of a chart that is written with parent states: each atomic one, with the transitions of its parents. The value of a snapshot
 * is then a phase, as `status.phase`, the rules of the CRDs and the diagrams have it, and a target is the plain name of a state.
 *
 * @throws RangeError when a state and its parent take the same event: XState would try both, one after the other
 */
export function flatten<const Chart extends Node>(
  chart: Chart,
): Record<Leaves<Chart["states"]> & string, Record<never, never>> {
  return Object.fromEntries(leavesOf("", chart, {})) as ReturnType<typeof flatten<Chart>>;
}

function leavesOf(name: string, node: Node, inherited: object): [string, object][] {
  const twice = Object.keys(node.on ?? {}).find((event) => event in inherited);
  if (twice !== undefined) throw new RangeError(`${name} and its parent both handle ${twice}`);
  const on = { ...node.on, ...inherited };
  if (node.states === undefined) return [[name, { ...node, on }]];
  return Object.entries(node.states).flatMap(([key, child]) => leavesOf(key, child, on));
}
