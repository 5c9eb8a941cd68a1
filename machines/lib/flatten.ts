interface Node {
  readonly on?: object | undefined;
  readonly states?: object | undefined;
}

/** Names of the atomic states, however deep. */
type Leaves<States> = {
  [Name in keyof States]: States[Name] extends { readonly states: infer Inner } ? Leaves<Inner> : Name;
}[keyof States];

/**
 * Flattens nested states into atomic states that inherit their parents' transitions. A snapshot's value is then a phase, as used
 * by `status.phase`, the CRD rules and the diagrams, and a target is a plain state name.
 * @throws RangeError if a state and its parent handle the same event, because XState would try both in turn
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
