import { kindRecords } from "#api/kind-records.ts";
import type { KubeObject } from "#api/meta.ts";
import { events, pods } from "#kube/builtin.ts";
import type { ResourceType } from "#kube/resource.ts";

export type Watchable = keyof typeof kindRecords | "pods" | "events";

const records = {
  ...kindRecords,
  pods: { resource: pods, inConsole: true },
  events: { resource: events, inConsole: true },
};

/** The kinds that can be watched, by plural name. */
export const watchable = (Object.keys(records) as Watchable[]).filter((name) => records[name].inConsole);

export const resourceOf = (name: Watchable): ResourceType<KubeObject> => records[name].resource;
