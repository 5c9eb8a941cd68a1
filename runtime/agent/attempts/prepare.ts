import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { modeOf } from "#api/runs/spec.ts";
import { isTree } from "#api/sources/folder.ts";
import { atCommit } from "#api/sources/git.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { reservedDirectory, withoutDotPrefix } from "#api/validation/paths.ts";
import { pendingRestore, pendingSave } from "#api/workspaces/save.ts";
import { type RunLayout, runLayout, type WorkspaceLayout } from "#files/layout.ts";
import { prepareRun } from "#files/runs.ts";
import { linkIntoUserWorkspace } from "#files/user-workspace.ts";
import { prepareSharedTmp, prepareWorkspace, WorkspaceLostError } from "#files/workspaces.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { sharesIn } from "#runtime/agent/sharing/background.ts";
import { SharedFileError } from "#runtime/agent/sharing/shared-files.ts";
import { type SharedVariables, sharedVariables } from "#runtime/agent/sharing/variables.ts";
import { type ProgramEnvironment, programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import { MissingReferenceError } from "#runtime/references/port.ts";
import { unpackInlineArchive, unpackUpload } from "#runtime/source/archive.ts";
import { gitCredentials } from "#runtime/source/credentials.ts";
import { SourceFailedError } from "#runtime/source/port.ts";
import { fetchGitSource, findEntrypoint, writeInlineSource } from "#runtime/source/prepare.ts";
import { StoreUnavailableError } from "#stores/port.ts";
import { errorMessage } from "#util/error-message.ts";
import { withStore } from "../artifacts/transfer.ts";
import type { AgentDeps, AttemptDeps } from "../deps.ts";
import { retryTransient } from "../retry.ts";
import { withLocalPaths } from "../storage/local-paths.ts";
import type { Workspaces } from "../storage/workspaces.ts";
import { isTransientApiError } from "./run-status-writer.ts";

/** The paths of the current attempt of a Run. */
export function layoutOf(deps: AgentDeps, run: Run, attempt: number): RunLayout {
  const workspace = run.spec.workspace?.name;
  const runUid = run.metadata.uid;
  const home = run.spec.isolation === "Pod" ? run.spec.mode?.session?.home : undefined;
  return runLayout(deps.files.root, { runUid, attempt, ...(workspace && { workspace }), ...(home && { home }) });
}

/**
 * A function's source is in its working directory, except that a clone or folder is kept separate from the files of a
 * workspace.
 */
export const sourceDirectory = ({ source }: Run["spec"], layout: RunLayout): string =>
  isTree(source) && layout.workspace !== undefined ? layout.source : layout.workingDirectory;

/** The result of the preparation, and the inputs for starting the program. */
export interface PreparedAttempt {
  readonly event: AttemptEvent;
  /** The absolute path of the script. Absent if the arguments are the whole command. */
  readonly script?: string;
  /** The commit of a Git source. */
  readonly commit?: string;
  readonly variables?: ProgramEnvironment;
  /** Replaces `variables` for a Run that shares its environment with other Runs. */
  readonly shared?: SharedVariables;
}

/**
 * Reads the Run's Secrets and ConfigMaps, creates the attempt's directories, and writes, unpacks or clones the source.
 */
export async function prepare(
  { deps, pools, workspaces }: AttemptDeps & { readonly workspaces: Workspaces },
  stored: Run,
  layout: RunLayout,
  signal: AbortSignal,
): Promise<PreparedAttempt> {
  const run = localized(deps, workspaces, stored);
  const lookup = new Lookup(deps.references, deps.self.runtime, run.spec.workspace?.name);
  let variables: ProgramEnvironment | undefined;
  try {
    variables = await programEnvironment(run.spec, lookup);
    if (layout.workspace !== undefined) await prepareShared(deps, workspaces, run, layout.workspace, signal);

    await prepareRun(deps.files, layout);
    if (run.spec.isolation === "Pod" && layout.userWorkspace === undefined) {
      await linkIntoUserWorkspace(deps.files, ["runs", reservedDirectory]);
    }

    // This directory holds the request bodies for shell functions.
    if (run.spec.mode?.function !== undefined) await deps.files.makeDirectory(layout.inputs);

    signal.throwIfAborted();
    const source = await writeSource({ deps, pools }, lookup, run, layout, signal);
    const shared =
      sharesIn(run) === undefined ? undefined : await sharedVariables(deps.files, run, layout, variables.env);
    return {
      event: { type: "PREPARED" },
      variables,
      ...(shared && { shared }),
      ...source,
    };
  } catch (error) {
    signal.throwIfAborted();
    const message = errorMessage(error);
    const failed = (reason: RunFailureReason, text = message): PreparedAttempt => ({
      event: { type: "FAILED", reason, message: text },
      // The secret values are needed to mask the failure message.
      ...(variables && { variables }),
    });
    if (error instanceof MissingReferenceError) return failed("SecretNotAvailable");
    if (error instanceof WorkspaceLostError) return failed("WorkspaceLost");
    if (error instanceof SharedFileError) return failed("StartFailed");
    if (error instanceof SourceFailedError) return failed("SourceFailed");
    if (error instanceof StoreUnavailableError) return failed("SourceFailed", `source.upload: ${message}`);
    return failed("StartFailed", `could not create the Run's directories: ${message}`);
  }
}

/** Reads the variables of a service again, after an agent restart. */
export async function reloadVariables(
  { deps, workspaces }: AttemptDeps & { readonly workspaces: Workspaces },
  stored: Run,
  layout: RunLayout,
): Promise<{ readonly variables: ProgramEnvironment; readonly shared?: SharedVariables }> {
  const run = localized(deps, workspaces, stored);
  const variables = await programEnvironment(run.spec, new Lookup(deps.references, deps.self.runtime));
  if (sharesIn(run) === undefined) return { variables };

  return { variables, shared: await sharedVariables(deps.files, run, layout, variables.env) };
}

function localized({ files, self }: AgentDeps, workspaces: Workspaces, run: Run): Run {
  const isRestored = workspaces.get(run.spec.workspace?.name ?? "")?.spec.restoreFrom !== undefined;
  return isRestored ? withLocalPaths(run, files.root, self.podUid) : run;
}

async function prepareShared(
  deps: AgentDeps,
  workspaces: Workspaces,
  run: Run,
  layout: WorkspaceLayout,
  signal: AbortSignal,
): Promise<void> {
  const name = run.spec.workspace?.name ?? "";
  const workspace = await retryTransient(() => findWorkspace(deps, workspaces, name), {
    clock: deps.clock,
    random: deps.random,
    signal,
    isTransient: isTransientApiError,
  });
  const uid = workspace?.metadata.uid;
  if (workspace === undefined || uid === undefined) throw new WorkspaceLostError(`workspace ${name} was deleted`);

  // The save of a terminating Pod waits for the Runs that the Pod has claimed.
  const isLost = workspace.status?.phase === "Lost" && pendingSave(workspace.status) === undefined;
  if (workspace.status?.boundPodUID !== deps.self.podUid || isLost) {
    throw new WorkspaceLostError(
      `workspace ${name} is bound to a different Pod or has been lost, so its files are not available`,
    );
  }

  if (pendingRestore(workspace)) throw new WorkspaceLostError(`the files of workspace ${name} have not been restored`);

  await workspaces.prepare(workspace, async (used) => {
    await prepareWorkspace(deps.files, layout, { uid, used });
    if (sharesIn(run) !== undefined) await prepareSharedTmp(deps.files, layout);
  });
}

async function findWorkspace(
  { client, self }: AgentDeps,
  workspaces: Workspaces,
  name: string,
): Promise<PersistentWorkspace | undefined> {
  const { namespace } = self;
  return workspaces.get(name) ?? ignoreNotFound(client.of(persistentWorkspaces).get({ name, namespace }));
}

const hasHandler = ({ spec: { mode } }: Run): boolean => (mode?.function ?? mode?.task?.chunk)?.handler !== undefined;

async function writeSource(
  { deps, pools }: AttemptDeps,
  lookup: Lookup,
  run: Run,
  layout: RunLayout,
  signal: AbortSignal,
): Promise<Pick<PreparedAttempt, "script" | "commit">> {
  const { files, git } = deps;
  const { source, mode } = atCommit(run.spec, run.status?.commit);
  // The saved files of a paused session already contain the source.
  if (run.status?.snapshot !== undefined) return {};
  if (source?.inline !== undefined) {
    // A function's source is written to the directory in which its handler looks for other modules and files.
    const path =
      source.inlinePath === undefined
        ? undefined
        : `${sourceDirectory(run.spec, layout)}/${withoutDotPrefix(source.inlinePath)}`;
    return { script: await writeInlineSource(files, layout, source.inline, path) };
  }

  if (source?.repoURL === undefined) {
    const script = await writeFolder({ deps, pools }, run, layout, signal);
    return script === undefined ? {} : { script };
  }

  const secret = source.credentialsSecretName;
  const request = {
    url: source.repoURL,
    ...(secret === undefined
      ? {}
      : { credentials: gitCredentials(source.repoURL, secret, await lookup.data("Secret", secret)) }),
    ...(source.commitSHA === undefined ? {} : { ref: source.commitSHA }),
    ...((hasHandler(run) || mode?.session || mode?.task?.storeSource) && { entrypoint: false as const }),
    ...(mode?.task?.entrypoint !== undefined && { entrypoint: mode.task.entrypoint }),
  };
  return pools.clone.run(() => fetchGitSource(files, git, layout, request, signal), signal);
}

async function writeFolder(
  context: AttemptDeps,
  run: Run,
  layout: RunLayout,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { files } = context.deps;
  const { source: { archive, upload } = {}, mode } = run.spec;
  const directory = sourceDirectory(run.spec, layout);
  if (archive !== undefined) {
    await context.pools.transfer.run(() => unpackInlineArchive(files, archive, directory, signal), signal);
  } else if (upload !== undefined) {
    const target = { directory, scratch: layout.attemptDirectory, reserve: context.pools.disk.reserver(signal) };
    await withStore(context, run, signal, (store) => unpackUpload(files, store, upload, target, signal));
  } else {
    return undefined;
  }

  return modeOf(run.spec) === "task" && !hasHandler(run)
    ? findEntrypoint(files, directory, mode?.task?.entrypoint)
    : undefined;
}
