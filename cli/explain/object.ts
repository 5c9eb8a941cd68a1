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
import { type Explained, statechartLines, statusLines } from "./state.ts";

const kinds = [
  runs,
  workflowRuns,
  runtimes,
  persistentWorkspaces,
  workflowActions,
] as readonly ResourceType<Explained>[];

/** The maximum number of pending Runs to explain for a workflow. More would repeat the same information. */
const maxRuns = 3;

/** @throws CliError if the word is not a kind that can be explained */
export function explainedKind(word: string): ResourceType<Explained> {
  const found = kinds.find(({ kind }) => kind === kindCalled(word));
  if (found !== undefined) return found;
  throw new CliError(`cannot explain objects of kind "${word}"`, {
    advice: `Supported kinds: ${kinds.map(({ kind }) => kind.toLowerCase()).join(", ")}.`,
  });
}

/** Describes an object, then the objects that it is waiting for down to the Runtime, and then its statechart. */
export async function objectLines(
  resource: ResourceType<Explained>,
  name: string,
  context: ClientContext,
): Promise<string[]> {
  const { client, namespace, clock } = context;
  const object = await client.of(resource).get({ namespace, name });
  const tree =
    resource.kind === workflowRuns.kind ? renderTree(object as WorkflowRun, { now: clock.now() }).slice(1) : [];
  // Several Runs may be waiting for the same Runtime.
  const blockers = new Set(await causes(resource.kind, object, context));
  const parts = [
    [...statusLines(resource.kind, object, clock.now()), ...tree].join("\n"),
    ...blockers,
    statechartLines(resource.kind, object).join("\n"),
  ];
  return parts.filter(Boolean).join("\n\n").split("\n");
}

/** Returns a paragraph for each object that this one is waiting for. Skips objects that are missing or cannot be read. */
async function causes(kind: string, object: Explained, context: ClientContext): Promise<string[]> {
  const { client, namespace, clock } = context;
  const explainAll = async (of: string, found: Promise<readonly Explained[]>) => {
    const all = await found.catch((error: unknown) =>
      isNotFound(error) || isForbidden(error) ? [] : Promise.reject(error),
    );
    return (
      await Promise.all(
        all.map(async (one) => [statusLines(of, one, clock.now()).join("\n"), ...(await causes(of, one, context))]),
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
    return explainAll(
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
  return explainAll(
    resource.kind,
    Promise.all([client.of(resource as ResourceType<Explained>).get({ namespace, name })]),
  );
}
