/** Finds the objects that the arguments of a verb refer to. */

import { createSummaryClient } from "#kube/client.ts";
import { isNotFound } from "#kube/transport.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { namespaceProblem } from "../cluster/errors.ts";
import { forEachItem } from "../cluster/for-each-name.ts";
import { isLatestAlias, resolveRunName } from "../cluster/latest-run.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { isFiltered, isInvisible, selectionsOf } from "./filters.ts";
import { findKind, kinds, requireKind } from "./kinds.ts";
import { type Found, readSelections } from "./list.ts";
import type { CliKind, VerbRequest } from "./types.ts";

export interface Target {
  readonly kind: CliKind;
  readonly name: string;
  /** Whether the user wrote `KIND/NAME`. */
  readonly hasPrefix?: boolean;
  /** Set if a filter selected the object. A later object with the same name was not selected. */
  readonly uid?: string;
}

export interface Names {
  /** The kind of the command, or the kind that precedes the names. */
  readonly kind: CliKind | undefined;
  readonly names: readonly string[];
}

/**
 * Recognizes kubectl's form `KIND NAME...`. If a Run has the same name as a kind, the Run takes precedence.
 *
 * @param listsKind whether the verb accepts a kind without names
 */
export async function splitKind(
  { words, flags, parent }: VerbRequest,
  { client, namespace }: ClusterContext,
  listsKind = false,
): Promise<Names> {
  const [first = "", ...rest] = words;
  const kind = parent === undefined ? findKind(first) : undefined;
  const isRun = () =>
    client
      .of(kinds.runs.resource)
      .get({ name: first, namespace })
      .then(Boolean, (error: unknown) => (isInvisible(error) ? false : Promise.reject(error)));
  const isKind = kind !== undefined && (isFiltered(flags) || ((rest.length > 0 || listsKind) && !(await isRun())));
  const names = isKind ? rest : words;
  if (names.length > 0 && isFiltered(flags)) {
    throw new CliError("names cannot be combined with filters", {
      advice: "Specify either names or filters, such as --selector.",
    });
  }

  return { kind: isKind ? kind : parent, names };
}

/**
 * Parses `NAME` and `KIND/NAME`, and removes duplicates.
 *
 * @param bare the kind of a name without a prefix, if the command line does not specify one
 */
export function parseTargets({ kind: explicitKind, names }: Names, bare = kinds.runs): Target[] {
  const targets = names.map((text): Target => {
    if (text.includes(",") && text.split(",").every((word) => findKind(word)))
      throw new CliError(`"${text}" lists several kinds`, { advice: "Run the command once for each kind." });
    if (!text.includes("/"))
      return { kind: explicitKind ?? (isLatestAlias(text) ? kinds.workflowruns : bare), name: text };

    const [word = "", name = "", ...more] = text.split("/");
    if (name === "" || more.length > 0)
      throw new CliError(`"${text}" is not a valid name`, { advice: "Use NAME or KIND/NAME." });

    const kind = requireKind(word);
    if (explicitKind === undefined) return { kind, name, hasPrefix: true };

    // `-o name` prints sessions, and the functions that are a single Run, as Runs.
    const subset = kind === kinds.runs ? [explicitKind, explicitKind.fallback].find((one) => one?.includes) : undefined;
    const accepted =
      subset ?? (kind.word === explicitKind.word ? explicitKind : kind.command === explicitKind.command && kind);
    if (accepted) return { kind: accepted, name, hasPrefix: true };
    throw new CliError(`"${text}" is not one of the ${explicitKind.titles}`, {
      advice: `To refer to objects of other kinds, put the verb first, as in \`krt get ${text}\`.`,
    });
  });
  return [...new Map(targets.map((target) => [`${target.kind.word}/${target.name}`, target])).values()];
}

/** Returns the objects that the arguments name or the filters select. @throws CliError if there are none */
export async function resolveTargets(request: VerbRequest, cluster: ClusterContext): Promise<Target[]> {
  const { flags } = request;
  const { client, namespace } = cluster;
  const parsed = await splitKind(request, cluster);
  if (parsed.names.length > 0) return parseTargets(parsed);

  const { kind = kinds.runs } = parsed;
  // An empty selector, as from an unset shell variable, would select every object.
  const { selector, ...others } = flags;
  if (!selector?.trim() && !isFiltered(others)) throw nothingSpecified(kind);

  const summaries = { client: createSummaryClient(client.transport) };
  const found = await readSelections(await selectionsOf(kind, flags), namespace, summaries);
  if (found.length > 0)
    return found.map(({ kind, object: { metadata } }) => ({ kind, name: metadata.name, uid: metadata.uid }));
  throw new CliError(`no matching ${kind.titles} found in namespace ${namespace}`, { advice: "Nothing was changed." });
}

export const nothingSpecified = ({ titles }: CliKind): CliError =>
  new CliError(`no ${titles} specified`, { advice: "Specify names, or a filter such as --selector." });

/** Reads an object. Finished WorkflowRuns and their children can come from the archive. */
export async function read({ kind, name }: Target, cluster: ClusterContext): Promise<Found> {
  const { client, namespace, env } = cluster;
  const exitCode = exitCodes.rejected;
  const object = await client
    .of(kind.resource)
    .get({ name, namespace })
    .catch(async (cause: unknown) => {
      if (!kind.includes || !isNotFound(cause)) throw cause;

      const advice = `To list the ${kind.titles}, run \`${env.invokedAs} ${kind.command} list --all\`.`;
      const message = `${kind.title} "${name}" not found in namespace ${namespace}`;
      throw (await namespaceProblem(cluster)) ?? new CliError(message, { advice, exitCode });
    });
  if (kind.includes?.(object) !== false) return { kind, object };
  throw new CliError(`Run "${name}" is not a ${kind.word}`, { advice: `Refer to it as run/${name}.`, exitCode });
}

/** Resolves `WORKFLOW@latest`, which is a run even in `krt get workflow ci@latest`. */
async function withLatestRun(target: Target, cluster: ClusterContext): Promise<Target> {
  const { kind, name } = target;
  const isOfWorkflow = [kinds.workflowruns, kinds.workflows].some(({ resource }) => resource === kind.resource);
  if (!isOfWorkflow || !isLatestAlias(name)) return target;
  return {
    kind: kind.resource === kinds.workflowruns.resource ? kind : kinds.workflowruns,
    name: await resolveRunName(name, cluster),
    hasPrefix: true,
  };
}

/**
 * Runs `work` for each target, or for its fallback if only that exists. Reports a failure and continues with the next
 * target.
 */
export const forEachTarget = (
  targets: readonly Target[],
  cluster: ClusterContext,
  work: (target: Target) => Promise<ExitCode | undefined>,
): Promise<ExitCode> =>
  forEachItem(targets, cluster, async (target) =>
    work(await withLatestRun(target, cluster)).catch(async (error: unknown) => {
      const { fallback: kind } = target.kind;
      const isMissing = isNotFound(error instanceof CliError ? error.cause : error);
      if (kind === undefined || !isMissing || target.uid !== undefined) throw error;

      const other = { ...target, kind };
      await read(other, cluster).catch(() => Promise.reject(error));
      return work(other);
    }),
  );
