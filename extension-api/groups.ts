import { logsGroup, logsVersion } from "#api/log-api.ts";
import { sessionsGroup, sessionsVersion } from "#api/session-api.ts";

/** Defines a group with one subresource of Runs, and its discovery document. */
function groupOf(name: string, version: string, subresource: string, kind: string) {
  const groupVersion = `${name}/${version}`;
  const resources = [
    // List `runs` without verbs. With any verb, `kubectl get runs` would query this server. Without the entry, `auth can-i` would
    // not recognize the subresource.
    { name: "runs", singularName: "", namespaced: true, kind: "Run", verbs: [] as string[] },
    { name: `runs/${subresource}`, singularName: "", namespaced: true, kind, verbs: ["get"] },
  ] as const;
  const listed = { name, versions: [{ groupVersion, version }], preferredVersion: { groupVersion, version } };
  const discovery: Readonly<Record<string, object>> = {
    [`/apis/${name}`]: { kind: "APIGroup", apiVersion: "v1", ...listed },
    [`/apis/${groupVersion}`]: { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources },
  };
  return { name, version, resources, listed, discovery };
}

/** The groups of the run-extension-api. */
export const groups = {
  logs: groupOf(logsGroup, logsVersion, "log", "RunLog"),
  sessions: groupOf(sessionsGroup, sessionsVersion, "session", "RunSession"),
};
