import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, runtimes, workflowActions, workflowRuns } from "#api/resources.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isForbidden, isNotFound } from "#kube/transport.ts";
import type { ClientContext } from "#sdk/context.ts";
import { renderTree } from "#sdk/workflows/tree.ts";
import { kindCalled } from "../cluster/object-name.ts";
import { CliError } from "../errors.ts";
import { chartLines, type Explained, standingLines } from "./state.ts";

const kinds = [
  runs,
  workflowRuns,
  runtimes,
  persistentWorkspaces,
  workflowActions,
] as readonly ResourceType<Explained>[];

/** Of the Runs that a workflow waits for; more would say the same. */
const maxRuns = 3;

/** @throws CliError for a word that names no kind with something to explain */
export function explainedKind(word: string): ResourceType<Explained> {
  const found = kinds.find(({ kind }) => kind === kindCalled(word));
  if (found !== undefined) return found;
  throw new CliError(`cannot explain objects of kind "${word}"`, {
    advice: `Supported kinds: ${kinds.map(({ kind }) => kind.toLowerCase()).join(", ")}.`,
  });
}

/** An object, then what it waits for, down to the Runtime, then its chart. */
export async function objectLines(
  resource: ResourceType<Explained>,
  name: string,
  place: ClientContext,
): Promise<string[]> {
  const { client, namespace, clock } = place;
  const object = await client.of(resource).get({ namespace, name });
  const tree =
    resource.kind === workflowRuns.kind ? renderTree(object as WorkflowRun, { now: clock.now() }).slice(1) : [];
  // The same Runtime may be behind several Runs.
  const behind = new Set(await causes(resource.kind, object, place));
  const parts = [
    [...standingLines(resource.kind, object, clock.now()), ...tree].join("\n"),
    ...behind,
    chartLines(resource.kind, object).join("\n"),
  ];
  return parts.filter(Boolean).join("\n\n").split("\n");
}

/** A paragraph for each object that this one waits for. What is not there, or may not be read, is left out. */
async function causes(kind: string, object: Explained, place: ClientContext): Promise<string[]> {
  const { client, namespace, clock } = place;
  const told = async (of: string, found: Promise<readonly Explained[]>) => {
    const all = await found.catch((error: unknown) =>
      isNotFound(error) || isForbidden(error) ? [] : Promise.reject(error),
    );
    return (
      await Promise.all(
        all.map(async (one) => [standingLines(of, one, clock.now()).join("\n"), ...(await causes(of, one, place))]),
      )
    ).flat();
  };
  if (kind === workflowRuns.kind) {
    const selection = {
      namespace,
      labelSelector: `${labels.workflowRunUID}=${object.metadata.uid}`,
      fieldSelector: "status.phase=Pending",
      limit: maxRuns,
    };
    return told(
      runs.kind,
      client
        .of(runs as ResourceType<Explained>)
        .list(selection)
        .then(({ items }) => items),
    );
  }
  if ((kind !== runs.kind && kind !== persistentWorkspaces.kind) || (object.status?.phase ?? "Pending") !== "Pending")
    return [];
  const { runtime, workspace } = (object as Run).spec;
  const [resource, name] = workspace === undefined ? [runtimes, runtime] : [persistentWorkspaces, workspace.name];
  return told(resource.kind, Promise.all([client.of(resource as ResourceType<Explained>).get({ namespace, name })]));
}
