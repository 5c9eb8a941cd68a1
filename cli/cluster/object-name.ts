import type { KubeObject } from "#api/meta.ts";
import {
  batches,
  functions,
  persistentWorkspaces,
  runs,
  runtimes,
  workflowActions,
  workflowRuns,
  workflows,
} from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";

/** The kinds that commands accept, with their short names. */
const called: readonly (readonly [resource: ResourceType<KubeObject>, short: string])[] = [
  [runs, "rn"],
  [runtimes, "rt"],
  [functions, "fn"],
  [batches, "batch"],
  [workflows, "wf"],
  [workflowRuns, "wfr"],
  [persistentWorkspaces, "pw"],
  [workflowActions, "wfa"],
];

/** Returns the kind for a kubectl resource name such as `runs`, `wfr` or `run.kruntimes.io`. */
export const kindCalled = (word: string): string | undefined => resourceCalled(word)?.kind;

export function resourceCalled(word: string): ResourceType<KubeObject> | undefined {
  const lower = word.toLowerCase();
  const found = called.find(([{ kind, plural, group }, short]) => {
    const singular = kind.toLowerCase();
    return [singular, plural, short, `${singular}.${group}`, `${plural}.${group}`].includes(lower);
  });
  return found?.[0];
}

/** Strips the kind from `run/NAME` or `run.kruntimes.io/NAME`. Returns a reference to another kind unchanged. */
export function bareName({ kind }: Pick<ResourceType<KubeObject>, "kind">, text: string): string {
  const [word = "", name = "", ...more] = text.split("/");
  return name !== "" && more.length === 0 && kindCalled(word) === kind ? name : text;
}
