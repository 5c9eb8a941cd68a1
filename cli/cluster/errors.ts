import { causeIn } from "#api/causes.ts";
import { errorMessage } from "#api/error-message.ts";
import type { KubeObject } from "#api/meta.ts";
import { ownResources, runs, runtimes, workflowRuns, workflows } from "#api/resources.ts";
import { namespaces } from "#kube/builtin.ts";
import type { ResourceType } from "#kube/resource.ts";
import { isNotFound, StatusError, TransportError } from "#kube/transport.ts";
import { OperationFailedError, SessionEndedError, SessionOpenTimeoutError } from "#sdk/sessions/errors.ts";
import { closest } from "../closest.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { kindCalled } from "./object-name.ts";
import type { Session } from "./session.ts";

/** What the error is for, and where. */
export type ErrorContext = Pick<Session, "client" | "server" | "namespace">;

/**
 * An answer of the cluster as one line and the next step. Anything that is none stays what it is.
 */
export async function clusterError(error: unknown, place: ErrorContext): Promise<unknown> {
  if (error instanceof SessionOpenTimeoutError) {
    const advice = "Close a session (see `krt session list`), add replicas to the Runtime, or raise --open-timeout.";
    return refusal(error.message, error, exitCodes.timeout, advice);
  }
  if (error instanceof SessionEndedError) {
    return refusal(error.message, error, exitCodes.refused, "Open a new session with `krt session start`.");
  }
  if (error instanceof OperationFailedError) return refusal(error.message, error, exitCodes.failed, undefined);
  if (error instanceof TransportError) return unreachable(error, place.server);
  if (!(error instanceof StatusError)) return error;
  if (error.code === 401) return expired(error, place.server);
  if (error.code === 403) return forbidden(error);
  if (error.code === 404) return notFound(error, place);
  if (error.code === 409 && error.reason === "AlreadyExists") return taken(error, place);
  if (error.code === 422 || error.code === 400) return invalid(error);
  const exitCode = error.code >= 500 || error.code === 429 ? exitCodes.platform : exitCodes.refused;
  const advice = error.code === 429 ? "The cluster is busy. Try again later." : undefined;
  return refusal(`the cluster returned error ${error.code}: ${error.message}`, error, exitCode, advice);
}

function refusal(message: string, cause: Error, exitCode: number, advice: string | undefined): CliError {
  return new CliError(message, { cause, exitCode, ...(advice === undefined ? {} : { advice }) });
}

/** The innermost cause says what happened; the outer ones repeat the request. */
function unreachable(error: TransportError, server: string): CliError {
  let cause: unknown = error;
  while (cause instanceof Error && cause.cause !== undefined) cause = cause.cause;
  const code = (cause as { code?: string }).code;
  const inner = cause instanceof AggregateError ? cause.errors[0] : cause;
  const why = code === "ECONNREFUSED" ? "connection refused" : errorMessage(inner);
  return refusal(
    `cannot connect to the cluster at ${server}: ${why}`,
    error,
    exitCodes.platform,
    "Check that the cluster is running, select another cluster with --context, or start a local cluster with `krt local up`.",
  );
}

function expired(error: StatusError, server: string): CliError {
  return refusal(
    `the cluster at ${server} rejected your credentials (401 Unauthorized)`,
    error,
    exitCodes.refused,
    "The token or certificate in your kubeconfig has expired or belongs to another cluster. Log in again.",
  );
}

/** How the API server words it. */
const cannot = /cannot (\S+) resource "([^"]+)" in API group "([^"]*)"(?: in the namespace "([^"]+)")?/;

function forbidden(error: StatusError): CliError {
  const [home, workspace] = causeIn(error.status.details, "WorkspaceForbidden")?.split("/") ?? [];
  if (workspace !== undefined) {
    const asks = `kubectl auth can-i use persistentworkspaces.kruntimes.io/${workspace} --subresource=use -n ${home}`;
    return refusal(
      `you do not have permission to use workspace ${workspace} in namespace ${home} (403 Forbidden)`,
      error,
      exitCodes.refused,
      `Ask a cluster administrator for permission to use the workspace. To check your access, run \`${asks}\`.`,
    );
  }
  const [, verb, resource, group, namespace] = cannot.exec(error.message) ?? [];
  if (verb === undefined || resource === undefined) {
    return refusal(`permission denied: ${error.message}`, error, exitCodes.refused, undefined);
  }
  const where = namespace === undefined ? "across all namespaces" : `in namespace ${namespace}`;
  const [plural = "", subresource] = resource.split("/");
  const name = / "([^"]+)" is forbidden/.exec(error.message)?.[1];
  const target = `${group ? `${plural}.${group}` : plural}${name === undefined ? "" : `/${name}`}${subresource === undefined ? "" : ` --subresource=${subresource}`}`;
  return refusal(
    `you do not have permission to ${verb} ${resource} ${where} (403 Forbidden)`,
    error,
    exitCodes.refused,
    `Ask a cluster administrator for this permission. To check your access, run \`kubectl auth can-i ${verb} ${target}${namespace === undefined ? " -A" : ` -n ${namespace}`}\`.`,
  );
}

async function notFound(error: StatusError, place: ErrorContext): Promise<CliError> {
  const { name, kind: plural, group } = error.status.details ?? {};
  if (name === undefined || name === "" || plural === undefined) {
    return refusal(
      `the cluster at ${place.server} does not have the kruntimes resource types`,
      error,
      exitCodes.refused,
      "Check that kruntimes is installed on the cluster, or select another cluster with --context.",
    );
  }
  if (plural === namespaces.plural && !group) return missingNamespace(name, place, error);
  const resource = ownResources.find((one) => typeof one === "object" && one.plural === plural);
  const missing = await namespaceProblem(place);
  if (missing !== undefined) return missing;
  const what = resource?.kind ?? plural;
  return refusal(
    `${what} "${name}" not found in namespace ${place.namespace}`,
    error,
    exitCodes.refused,
    resource === undefined ? undefined : await nameAdvice(resource, name, place),
  );
}

function taken(error: StatusError, { namespace }: ErrorContext): CliError {
  const { name = "", kind: plural = "" } = error.status.details ?? {};
  const what = ownResources.find((one) => typeof one === "object" && one.plural === plural)?.kind ?? plural;
  const advice = "Choose another name, or omit the name to have one generated.";
  return refusal(`${what} "${name}" already exists in namespace ${namespace}`, error, exitCodes.refused, advice);
}

/** The commands that list what others show by name. */
const lists: Readonly<Record<string, string>> = {
  Run: "list",
  Runtime: "runtime list",
  Workflow: "workflow list --templates",
  WorkflowRun: "workflow list",
};

/** The names that are there, or the one that was meant. */
export async function nameAdvice(
  resource: ResourceType<KubeObject>,
  name: string,
  { client, namespace }: ErrorContext,
): Promise<string> {
  const { kind, plural } = resource;
  // As in `kubectl get runs`.
  const asked = kindCalled(name);
  if (asked !== undefined)
    return `To list ${asked}s, run \`krt ${lists[asked]}\`. To select one, give only its name, without the kind.`;
  try {
    // Who may not read other kinds gets the advice for this one.
    const other = await namesake(resource, name, { client, namespace }).catch(() => undefined);
    if (other !== undefined) return other;
    const { items } = await client.of(resource).list({ namespace, limit: 500 });
    const names = items.map(({ metadata }) => metadata.name);
    const meant = closest(name, names);
    if (meant !== undefined) return `Did you mean ${meant}?`;
    if (names.length === 0) {
      const local =
        resource === runtimes ? " On a local cluster, create a Runtime with `krt local up --runtimes bash`." : "";
      return `The namespace has no ${kind}s. Use -n to select another namespace.${local}`;
    }
    const shown = names.slice(0, 5).join(", ");
    return `The namespace has ${shown}${names.length > 5 ? " and others" : ""}. Use -n to select another namespace.`;
  } catch {
    return `To list them, run \`kubectl get ${plural} -n ${namespace}\`.`;
  }
}

/** What people mean by the name of another kind, and the command for that. */
const namesakes: Readonly<Record<string, readonly (readonly [ResourceType<KubeObject>, (name: string) => string])[]>> =
  {
    Run: [
      [
        workflowRuns,
        (name) => `Use \`krt workflow get ${name}\` for its status, or \`krt logs workflowrun/${name}\` for its logs.`,
      ],
    ],
    WorkflowRun: [
      [workflows, (name) => `Use \`krt workflow list --workflow ${name}\` to list its runs.`],
      [runs, (name) => `Use \`krt describe ${name}\` for its status, or \`krt logs ${name}\` for its logs.`],
    ],
  };

/** What to do when the name is that of an object of another kind. */
async function namesake(
  { kind }: ResourceType<KubeObject>,
  text: string,
  { client, namespace }: Pick<ErrorContext, "client" | "namespace">,
): Promise<string | undefined> {
  const name = text.slice(text.indexOf("/") + 1);
  for (const [resource, advice] of namesakes[kind] ?? []) {
    const { items } = await client.of(resource).list({ namespace, fieldSelector: `metadata.name=${name}` });
    if (items.length > 0) return `${name} is a ${resource.kind}. ${advice(name)}`;
  }
  return undefined;
}

/** The error for a namespace that does not exist; undefined when it does, or nobody may know. */
export async function namespaceProblem(place: ErrorContext): Promise<CliError | undefined> {
  try {
    await place.client.of(namespaces).get({ name: place.namespace });
    return undefined;
  } catch (error) {
    return isNotFound(error) ? missingNamespace(place.namespace, place, error) : undefined;
  }
}

async function missingNamespace(name: string, { client }: ErrorContext, cause: Error): Promise<CliError> {
  let advice = `Create it with \`kubectl create namespace ${name}\`, or select another namespace with -n.`;
  try {
    const { items } = await client.of(namespaces).list({ limit: 500 });
    const meant = closest(
      name,
      items.map(({ metadata }) => metadata.name),
    );
    if (meant !== undefined) advice = `Did you mean ${meant}?`;
  } catch {
    // Who may not list namespaces gets the general advice.
  }
  return refusal(`namespace "${name}" not found`, cause, exitCodes.refused, advice);
}

function invalid(error: StatusError): CliError {
  const causes = error.status.details?.causes ?? [];
  const details = causes.map(({ field, message }) => [field, message].filter(Boolean).join(": "));
  const message = details.length === 0 ? error.message : "the cluster rejected the request:";
  return new CliError(message, { details, exitCode: exitCodes.usage, cause: error });
}
