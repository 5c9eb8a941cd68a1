/** The names of installations and their holds. They are part of the stored format. */
import type { Run } from "#api/kinds/run.ts";
import { annotations, labels } from "#api/labels.ts";
import type { KubeObject } from "#api/meta.ts";
import { sha256 } from "#util/hash.ts";

const tagLength = 16;
const tag = (text: string): string => sha256(text).slice(0, tagLength);

/** The part of a key that a Runtime's annotations control. */
export interface Epoch {
  /** Identifies the Runtime and its latest purge. */
  readonly group: string;
  /** Identifies the latest refresh. */
  readonly generation: string;
}

export const firstGeneration = tag("");

export const epochOf = (runtime: string, object: KubeObject | undefined): Epoch => ({
  group: tag(runtime) + tag(object?.metadata.annotations?.[annotations.installationsPurged] ?? ""),
  generation: tag(object?.metadata.annotations?.[annotations.installationsRefreshed] ?? ""),
});

/** Whether a name starts with an earlier group of the same Runtime. */
export const isPurged = (name: string, { group }: Epoch): boolean =>
  name.startsWith(group.slice(0, tagLength)) && !name.startsWith(group);

/** A *holder* is the work whose Runs must all get the same versions. For a part of a run, it is the top-level run. */
export const holderOf = ({ metadata }: KubeObject): string =>
  tag(metadata.annotations?.[annotations.shareGroup] || metadata.labels?.[labels.exec] || metadata.uid);

export const workspaceHolder = (name: string): string => tag(`workspace/${name}`);

/** Runs that belong to no larger work share the versions of their workspace. */
export function holderOfRun(run: Run): string {
  const { metadata, spec } = run;
  const isPart = metadata.annotations?.[annotations.shareGroup] || metadata.labels?.[labels.exec];
  return isPart || spec.workspace === undefined ? holderOf(run) : workspaceHolder(spec.workspace.name);
}

/** An empty object in the store. It protects an entry from eviction, and keeps its holder at one generation. */
export interface Hold extends Epoch {
  readonly holder: string;
  readonly keyHash: string;
}

export const holdName = ({ group, generation, holder, keyHash }: Hold): string =>
  [group, generation, holder, keyHash].join("-");

export function parseHold(name: string): Hold | undefined {
  const [, group, generation = "", holder = "", keyHash = ""] = /^(\w{32})-(\w+)-(\w+)-(\w+)$/.exec(name) ?? [];
  return group === undefined ? undefined : { group, generation, holder, keyHash };
}
