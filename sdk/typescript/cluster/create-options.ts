import type { KubeObject, Unnamed } from "#api/meta.ts";

export interface CreateOptions {
  /** Name of the object; by default the server makes one up. */
  readonly name?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly annotations?: Readonly<Record<string, string>> | undefined;
  /** When it is aborted, what was created is cancelled, as a child process of Node is ended: waiting for it then tells how it ended. */
  readonly signal?: AbortSignal | undefined;
}

/** Metadata of what is created. @param prefix of the name that the server makes up */
export function metadataOf(
  prefix: string,
  { name, labels, annotations }: CreateOptions,
): Unnamed<KubeObject>["metadata"] {
  const named = name === undefined ? { generateName: prefix } : { name };
  return { ...named, ...(labels && { labels }), ...(annotations && { annotations }) };
}
