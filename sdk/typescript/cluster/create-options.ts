import type { KubeObject, Unnamed } from "#api/meta.ts";

/** Options for creating a Run, a WorkflowRun or a session. */
export interface CreateOptions {
  /** The name of the object. By default, the server generates a name. */
  readonly name?: string | undefined;
  /** Labels to set on the object. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Annotations to set on the object. */
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  /** Aborting this signal cancels the created object. You can still call `wait()` to get its final status. */
  readonly signal?: AbortSignal | undefined;
}

/** Returns the metadata of a new object. @param prefix the prefix for a generated name */
export function metadataOf(
  prefix: string,
  { name, labels, annotations }: CreateOptions,
): Unnamed<KubeObject>["metadata"] {
  const named = name === undefined ? { generateName: prefix } : { name };
  return { ...named, ...(labels && { labels }), ...(annotations && { annotations }) };
}

export const createOptionNames = ["name", "labels", "annotations", "signal"] as const;
