import type { KubeObject, New } from "#api/meta.ts";
import { actions, batches, ownResources, runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import {
  configMaps,
  namespaces,
  networkPolicies,
  persistentVolumeClaims,
  roleBindings,
  secrets,
  serviceAccounts,
  services,
} from "#kube/builtin.ts";
import type { ResourceType } from "#kube/resource.ts";

/** An object from a user's file. It has not been validated. */
export interface Definition {
  readonly resource: ResourceType<KubeObject>;
  readonly object: New<KubeObject> & { readonly [field: string]: unknown };
  /** The jobs that can run, if `onlyJobs` leaves out the others. */
  readonly neededJobs?: Readonly<Record<string, unknown>> | undefined;
}

/** The kinds that files can contain, in the order in which they are applied. Referenced kinds come first. */
export const definitionKinds = [
  namespaces,
  secrets,
  configMaps,
  serviceAccounts,
  roleBindings,
  services,
  networkPolicies,
  persistentVolumeClaims,
  ...ownResources,
] as readonly ResourceType<KubeObject>[];

export const isWorkflow = ({ resource }: Definition): boolean => resource.kind === workflows.kind;

/** Whether the definition is a Workflow or an Action. */
export const isTemplate = (definition: Definition): boolean =>
  isWorkflow(definition) || definition.resource.kind === actions.kind;

/** Whether creating the object starts or controls work. */
export const isWork = ({ resource }: Definition): boolean =>
  [runs, batches, workflowRuns, workflowActions].some(({ kind }) => kind === resource.kind);

/**
 * Removes the server-set fields that `kubectl get -o yaml` prints, because they describe a different or earlier object.
 */
export function asNew(value: object): { readonly metadata: object } {
  const { status: _, ...content } = value as { readonly status?: unknown; readonly metadata?: object };
  const userMetadata = Object.entries(content.metadata ?? {}).filter(([name]) => !serverFields.has(name));
  return { ...content, metadata: Object.fromEntries(userMetadata) };
}

const serverFields: ReadonlySet<string> = new Set([
  "uid",
  "resourceVersion",
  "generation",
  "creationTimestamp",
  "managedFields",
  "selfLink",
]);
