/**
 * GitHub allows more IDs than the names of Kubernetes objects can express. Expressions still use the IDs in the file.
 */

import { identifierPattern } from "#api/kinds/job.ts";
import { namePart } from "#api/names.ts";
import { hash8 } from "#util/hash.ts";
import { wantedName } from "#workflows/compile/step-names.ts";
import { nameFrom } from "#workflows/compile/written-values.ts";
import { completeStep, hookName, setupStep } from "#workflows/plain/github-steps.ts";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";

const identifier = new RegExp(identifierPattern);

/** A matrix instance appends `.255` to the ID of its job, and the result must fit into a label. */
const maxJobId = 59;

/** Returns the IDs of the stored jobs, by the IDs in the file. */
export function jobIds(ids: readonly string[]): Map<string, string> {
  const isUsable = (id: string) =>
    identifier.test(id) && id.length <= maxJobId && ids.find((other) => namePart(other) === namePart(id)) === id;
  return new Map(ids.map((id) => [id, isUsable(id) ? id : `${nameFrom(id, "job")}-${hash8(id)}`]));
}

/** Returns a unique name for each step. The names do not collide with the steps that kruntimes adds. */
export function stepIds(steps: readonly GithubStep[]): string[] {
  const taken = new Set([setupStep, completeStep]);
  const names: string[] = [];
  // Steps with an ID choose first.
  const order = [...steps.entries()].toSorted(
    ([, a], [, b]) => Number(a.id === undefined) - Number(b.id === undefined),
  );
  for (const [index, step] of order) {
    const wanted = wantedName({ ...step }, index);
    const withHooks = (name: string) =>
      (step.uses === undefined ? [name] : [name, hookName("pre", name), hookName("post", name)]).map(namePart);
    let name = wanted;
    for (let number = 2; withHooks(name).some((each) => taken.has(each)); number++) name = `${wanted}-${number}`;
    for (const each of withHooks(name)) taken.add(each);
    names[index] = name;
  }

  return names;
}
