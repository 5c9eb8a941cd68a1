import { archivable, archivedResource, archivedWorkflowRuns, archiveGroup, archiveVersion } from "#api/archive/api.ts";
import { artifactsGroup, artifactsSubresource, artifactsVersion } from "#api/artifacts/download-api.ts";
import { uploadsGroup, uploadsVersion } from "#api/artifacts/upload-api.ts";
import { resultsGroup, resultsVersion } from "#api/batches/results-api.ts";
import { functionsGroup, functionsVersion } from "#api/functions/api.ts";
import { logsGroup, logsVersion } from "#api/logs/api.ts";
import { batches, runs, runtimes, workflowRuns } from "#api/resources.ts";
import { sessionsGroup, sessionsVersion } from "#api/sessions/api.ts";

interface Subresource {
  readonly subresource: string;
  readonly kind: string;
  /** Defaults to `get`. */
  readonly verbs?: readonly string[];
}

interface Parent {
  readonly kind: string;
  readonly plural: string;
}

/** Defines a group with subresources of one kind, and its discovery document. */
const groupOf = (name: string, version: string, parent: Parent, ...subresources: readonly Subresource[]) =>
  groupWith(name, version, resourcesOf(parent, ...subresources));

function resourcesOf({ kind: parent, plural }: Parent, ...subresources: readonly Subresource[]): Resource[] {
  return [
    // List the parent without verbs. With any verb, `kubectl get runs` would query this server. Without the entry,
    // `auth can-i` would not recognize the subresource.
    { name: plural, singularName: "", namespaced: true, kind: parent, verbs: [] },
    ...subresources.map(({ subresource, kind, verbs = ["get"] }) => ({
      name: `${plural}/${subresource}`,
      singularName: "",
      namespaced: true,
      kind,
      verbs,
    })),
  ];
}

interface Resource {
  /** The plural, or `PLURAL/SUBRESOURCE`. */
  readonly name: string;
  readonly singularName: string;
  readonly namespaced: boolean;
  readonly kind: string;
  readonly verbs: readonly string[];
}

function groupWith(name: string, version: string, resources: readonly Resource[]) {
  const groupVersion = `${name}/${version}`;
  const listed = { name, versions: [{ groupVersion, version }], preferredVersion: { groupVersion, version } };
  const discovery: Readonly<Record<string, object>> = {
    [`/apis/${name}`]: { kind: "APIGroup", apiVersion: "v1", ...listed },
    [`/apis/${groupVersion}`]: { kind: "APIResourceList", apiVersion: "v1", groupVersion, resources },
  };
  return { name, version, resources, listed, discovery };
}

/** The groups of the run-extension-api. */
export const groups = {
  logs: groupOf(logsGroup, logsVersion, runs, { subresource: "log", kind: "RunLog" }),
  sessions: groupOf(sessionsGroup, sessionsVersion, runs, { subresource: "session", kind: "RunSession" }),
  functions: groupOf(
    functionsGroup,
    functionsVersion,
    runs,
    { subresource: "metrics", kind: "FunctionMetrics" },
    { subresource: "proxy", kind: "FunctionCall", verbs: ["create", "delete", "get", "patch", "update"] },
  ),
  uploads: groupOf(uploadsGroup, uploadsVersion, runtimes, {
    subresource: "upload",
    kind: "RuntimeUpload",
    verbs: ["create"],
  }),
  results: groupOf(resultsGroup, resultsVersion, batches, { subresource: "results", kind: "BatchResults" }),
  artifacts: groupWith(
    artifactsGroup,
    artifactsVersion,
    [runs, workflowRuns].flatMap((holder) =>
      resourcesOf(holder, { subresource: artifactsSubresource, kind: "Artifact" }),
    ),
  ),
  archive: groupWith(archiveGroup, archiveVersion, [
    ...archivable.map(archivedResource).map(({ kind, plural }) => ({
      name: plural,
      singularName: kind.toLowerCase(),
      namespaced: true,
      kind,
      // Without `watch`, the garbage collector ignores the resource, so a run outlives its owner.
      verbs: kind === archivedWorkflowRuns.kind ? ["delete", "get", "list"] : ["get"],
    })),
    { name: "archivedworkflowruns/record", singularName: "", namespaced: true, kind: "ArchiveRecord", verbs: ["get"] },
    {
      name: "archivedworkflowruns/artifacts",
      singularName: "",
      namespaced: true,
      kind: archivedWorkflowRuns.kind,
      verbs: ["delete"],
    },
  ]),
};
