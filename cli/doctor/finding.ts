import type { ObjectMeta } from "#api/meta.ts";
import type { ClientContext } from "#sdk/context.ts";

export interface Finding {
  readonly level: "ok" | "warning" | "BROKEN" | "unknown";
  readonly text: string;
  /** How to mend it, as a sentence. */
  readonly advice?: string;
}

export const fine = (text: string): Finding => ({ level: "ok", text });
export const warning = (text: string, advice: string): Finding => ({ level: "warning", text, advice });
export const broken = (text: string, advice: string): Finding => ({ level: "BROKEN", text, advice });

/** The findings, or that there are none. */
export const orFine = (findings: readonly Finding[], text: string) => (findings.length > 0 ? findings : [fine(text)]);

export interface Patient extends ClientContext {
  /** Of krt. */
  readonly version: string;
  /** The namespace whose Runtimes are looked at; undefined: all. */
  readonly only: string | undefined;
}

export type Check = (patient: Patient) => Promise<readonly Finding[]>;

export const read = <T>({ client }: Patient, path: string, labelSelector?: string): Promise<T> =>
  client.transport.request<T>({ method: "GET", path, query: { labelSelector } });

export const list = async <T>(patient: Patient, path: string, labelSelector?: string) =>
  (await read<{ items: (T & { metadata: ObjectMeta })[] }>(patient, path, labelSelector)).items;
