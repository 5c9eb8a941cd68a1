import { kindRecords } from "#api/kind-records.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";

/** Returns the kind for a kubectl resource name such as `runs`, `wfr` or `run.kruntimes.io`. */
export const kindCalled = (word: string): string | undefined => resourceCalled(word)?.kind;

export function resourceCalled(word: string): ResourceType<KubeObject> | undefined {
  const lower = word.toLowerCase();
  const found = Object.values(kindRecords).find(({ resource: { kind, plural, group }, shortNames }) => {
    const singular = kind.toLowerCase();
    return [singular, plural, ...shortNames, `${singular}.${group}`, `${plural}.${group}`].includes(lower);
  });
  return found?.resource;
}

/** Strips the kind from `run/NAME` or `run.kruntimes.io/NAME`. Returns a reference to another kind unchanged. */
export function bareName({ kind }: Pick<ResourceType<KubeObject>, "kind">, text: string): string {
  const [word = "", name = "", ...more] = text.split("/");
  return name !== "" && more.length === 0 && kindCalled(word) === kind ? name : text;
}
