import { hash8 } from "#api/hash.ts";
import { type Map_, nameFrom } from "./model.ts";

/** Names of steps by their `id`, and one that is free for each step. @param given names that stand, by position */
export function nameSteps(
  steps: readonly Map_[],
  given: readonly (string | undefined)[] = [],
): {
  readonly names: readonly string[];
  readonly byId: Map<string, string>;
} {
  const taken = new Set(["set-up-job", ...given.map((name = "") => key(name))]);
  const byId = new Map<string, string>();
  // Those with an id come first: expressions know them by it.
  const order = steps
    .map((_, index) => index)
    .sort((a, b) => Number(steps[a]?.id === undefined) - Number(steps[b]?.id === undefined));
  const names = given.map((name = "") => name);
  for (const index of order.filter((at) => given[at] === undefined)) {
    const { id } = steps[index] ?? {};
    const wanted = wantedName(steps[index] ?? {}, index);
    let free = wanted;
    for (let more = 2; taken.has(key(free)); more++) free = `${wanted}-${more}`;
    taken.add(key(free));
    names[index] = free;
    if (typeof id === "string") byId.set(id.toLowerCase(), free);
  }
  return { names, byId };
}

/** Derives the name of a step from its ID, its name, its action or the first line of its script. */
export function wantedName({ id, name, uses, run }: Map_, index: number): string {
  const action = typeof uses === "string" ? uses.replace(/@.*/, "").replace(/^.*\//, "") : undefined;
  const text = [id, name, action, run].find((each) => typeof each === "string" && each !== "") ?? "";
  return nameFrom(String(text).split("\n")[0] ?? "", `step-${index + 1}`);
}

/** As object names have it: case makes no difference, and `_` is `-`. */
const key = (name: string) => name.toLowerCase().replaceAll("_", "-");

/** A name that was put together, short enough for a step and still its own. */
export const fitted = (name: string): string => (name.length <= 60 ? name : `${name.slice(0, 51)}-${hash8(name)}`);
