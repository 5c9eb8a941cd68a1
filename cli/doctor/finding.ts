import type { ObjectMeta } from "#api/meta.ts";
import type { ClientContext } from "#sdk/context.ts";

export interface Finding {
  readonly level: "ok" | "warning" | "BROKEN" | "unknown";
  readonly text: string;
  /** How to fix the problem, as a sentence. */
  readonly advice?: string;
}

export const ok = (text: string): Finding => ({ level: "ok", text });
export const warning = (text: string, advice: string): Finding => ({ level: "warning", text, advice });
export const failure = (text: string, advice: string): Finding => ({ level: "BROKEN", text, advice });

/** Returns the findings, or a single ok finding if there are none. */
export const orOk = (findings: readonly Finding[], text: string) => (findings.length > 0 ? findings : [ok(text)]);

export interface CheckContext extends ClientContext {
  /** The version of krt. */
  readonly version: string;
  /** The namespace whose Runtimes and Workflows are checked, or undefined for all namespaces. */
  readonly only: string | undefined;
}

export type Check = (context: CheckContext) => Promise<readonly Finding[]>;

export const read = <T>({ client }: CheckContext, path: string, labelSelector?: string): Promise<T> =>
  client.transport.request<T>({ method: "GET", path, query: { labelSelector } });

export const list = async <T>(context: CheckContext, path: string, labelSelector?: string) =>
  (await read<{ items: (T & { metadata: ObjectMeta })[] }>(context, path, labelSelector)).items;
