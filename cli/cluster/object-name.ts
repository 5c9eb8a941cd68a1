import { type KindRecord, kindRecords } from "#api/kind-records.ts";
import type { KubeObject } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";

export interface KindName extends Pick<KindRecord, "resource"> {
  /** The singular and the plural in messages, such as `Batch` and `Batches`. */
  readonly title: string;
  readonly titles: string;
  /** The prefix in `KIND/NAME`. */
  readonly word: string;
  /** All words for the kind, without the API group. */
  readonly spellings: readonly string[];
}

/** These are not short names in the CRDs, because other projects have a kind named Workspace. */
const extraSpellings: Readonly<Record<string, readonly string[]>> = {
  persistentworkspaces: ["workspace", "workspaces"],
};

export function nameOfKind({ resource, shortNames }: KindRecord): KindName {
  const { kind: title, plural } = resource;
  const word = title.toLowerCase();
  return {
    resource,
    title,
    titles: title + plural.slice(title.length),
    word,
    spellings: [word, plural, ...shortNames, ...(extraSpellings[plural] ?? [])],
  };
}

/** Sessions are Runs, but users treat them as a kind. */
export const sessionName: KindName = {
  resource: kindRecords.runs.resource,
  title: "Session",
  titles: "sessions",
  word: "session",
  spellings: ["session", "sessions"],
};

/** Returns the kind for a word that kubectl accepts, such as `runs`, `wfr` or `run.kruntimes.io`. */
export function kindByName(word: string): KindName | undefined {
  const lower = word.toLowerCase();
  return [...Object.values(kindRecords).map(nameOfKind), sessionName].find(
    ({ spellings, resource: { group, version } }) =>
      spellings.some((spelling) =>
        [spelling, `${spelling}.${group}`, `${spelling}.${version}.${group}`].includes(lower),
      ),
  );
}

/** Strips the kind from `run/NAME` or `run.kruntimes.io/NAME`. Returns a reference to another kind unchanged. */
export function bareName({ kind }: Pick<ResourceType<KubeObject>, "kind">, text: string): string {
  const [word = "", name = "", ...more] = text.split("/");
  return name !== "" && more.length === 0 && kindByName(word)?.resource.kind === kind ? name : text;
}
