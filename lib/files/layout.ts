import { isolatedPaths } from "#api/runtimes/pod-layout.ts";
import { reservedDirectory } from "#api/validation/paths.ts";
import { sha256 } from "#util/hash.ts";

/** Computes the paths of Run files on the workspace volume. This module creates no files. */

export interface WorkspaceLayout {
  /** The workspace directory, which is the working directory of its Runs. */
  readonly directory: string;
  /**
   * The agent's files for this directory. They are kept next to it, so that a checkout, `git status` and `git clean`
   * see only the user's files.
   */
  readonly reserved: string;
  /** `.kruntimes` inside the directory, where the stored workspaces of the first release have the agent's files. */
  readonly former: string;
  /** Holds the UID of the PersistentWorkspace that the content belongs to. */
  readonly uidMarker: string;
  /** Records which Run staged each input, so that a later attempt can replace the inputs of an earlier attempt. */
  readonly staged: string;
  /** The values that a job's steps registered with `::add-mask::`, one per line. */
  readonly masks: string;
  /** KRUNTIME_ENV and KRUNTIME_PATH of the steps of a job. */
  readonly env: string;
  readonly path: string;
  /** The values that the latest step received, which must not add entries to those two files. */
  readonly lastWriter: string;
  /** HOME of every Run in it, so that steps of a job share caches and tool settings. */
  readonly home: string;
  /** Contains `sharedTmp`, and the data of the job's services, which is never saved. */
  readonly tmp: string;
  /**
   * TMPDIR of the steps of a job. It is a subdirectory, because a confined Run cannot remove an allowed path itself.
   */
  readonly sharedTmp: string;
  /**
   * Where `sharedTmp` is from a save until the next Run. It cannot stay here, because the path is too long for sockets.
   */
  readonly savedTmp: string;
  /** Lists the opened files of the source, from a save until its restore. */
  readonly savedReads: string;
}

export interface RunLayout {
  readonly root: string;
  /** Present when the Run names a workspace. */
  readonly workspace?: WorkspaceLayout;
  /** The directory that programs see as `/workspace`. Present for a session that has a home and an isolated Pod. */
  readonly userWorkspace?: string;
  /** Current directory of the process. */
  readonly workingDirectory: string;
  /** The agent's files for all attempts of this Run. */
  readonly runDirectory: string;
  /** The agent's files for this attempt. */
  readonly attemptDirectory: string;
  /** Holds scripts. If the working directory is a workspace, it also holds clones. */
  readonly source: string;
  /** The file KRUNTIME_OUTPUTS. */
  readonly outputs: string;
  /** KRUNTIME_STEP_SUMMARY. */
  readonly summary: string;
  /** KRUNTIME_ARTIFACTS_DIR. */
  readonly artifacts: string;
  /** Inputs while they are being received; they are renamed to their destination when complete. */
  readonly inputs: string;
  /** KRUNTIME_CACHE_DIR. */
  readonly cache: string;
  /** KRUNTIME_IDENTITY_DIR. */
  readonly identity: string;
  /** Contains `tmp`. It is outside `runDirectory`, whose path is too long for sockets. */
  readonly tmpParent: string;
  /** TMPDIR, unless the Run shares the workspace's. */
  readonly tmp: string;
  /** HOME. */
  readonly home: string;
  /** Records which Run staged each input. */
  readonly staged: string;
}

export interface RunIdentity {
  readonly runUid: string;
  /** From 1. */
  readonly attempt: number;
  /** Name of the PersistentWorkspace. */
  readonly workspace?: string;
  /**
   * The home of a session that has an isolated Pod, such as `/home/user`. The working directory has this path on the
   * volume.
   */
  readonly home?: string;
}

/**
 * Holds the temporary directories of workspaces and Runs. Their names are hashes, because the path of a Unix socket has
 * at most 107 bytes, and Chromium adds 46 bytes to TMPDIR.
 */
export const tmpRoot = (root: string): string => `${root}/${reservedDirectory}/tmp`;

/**
 * Returns the layout of the workspace directory `persistent/<name>`. With the root `/workspace`, the path equals
 * status.path.
 */
export function workspaceLayout(root: string, name: string): WorkspaceLayout {
  const directory = `${root}/persistent/${component(name)}`;
  const reserved = `${root}/${reservedDirectory}/persistent/${component(name)}`;
  const tmp = `${tmpRoot(root)}/${sha256(name).slice(0, 24)}`;
  return {
    directory,
    reserved,
    former: `${directory}/${reservedDirectory}`,
    uidMarker: `${reserved}/workspace-uid`,
    staged: `${reserved}/staged`,
    env: `${reserved}/env`,
    path: `${reserved}/path`,
    lastWriter: `${reserved}/last-writer`,
    masks: `${reserved}/masks`,
    home: `${reserved}/home`,
    tmp,
    sharedTmp: `${tmp}/tmp`,
    savedTmp: `${reserved}/saved-tmp`,
    savedReads: `${reserved}/saved-reads`,
  };
}

/** The parents of the directories of workspaces. */
export function workspaceParents(root: string): readonly string[] {
  return [`${root}/persistent`, `${root}/${reservedDirectory}/persistent`, tmpRoot(root)];
}

/** Returns all paths for one attempt of a Run. */
export function runLayout(root: string, run: RunIdentity): RunLayout {
  if (!Number.isSafeInteger(run.attempt) || run.attempt < 1)
    throw new RangeError(`${run.attempt} is not a valid attempt number`);

  const workspace = run.workspace === undefined ? undefined : workspaceLayout(root, run.workspace);
  const runDirectory = `${root}/${reservedDirectory}/runs/${component(run.runUid)}`;
  const attemptDirectory = `${runDirectory}/${run.attempt}`;
  const tmpParent = `${tmpRoot(root)}/run-${sha256(run.runUid).slice(0, 20)}`;
  return {
    root,
    ...(workspace && { workspace }),
    ...(run.home && { userWorkspace: `${root}/${isolatedPaths.userWorkspace}` }),
    workingDirectory: workspace?.directory ?? `${root}${run.home ?? `/runs/${component(run.runUid)}`}`,
    runDirectory,
    attemptDirectory,
    source: `${attemptDirectory}/source`,
    outputs: `${attemptDirectory}/outputs`,
    summary: `${attemptDirectory}/summary.md`,
    artifacts: `${attemptDirectory}/artifacts`,
    inputs: `${attemptDirectory}/inputs`,
    cache: `${attemptDirectory}/cache`,
    identity: `${attemptDirectory}/identity`,
    tmpParent,
    tmp: `${tmpParent}/tmp`,
    home: workspace?.home ?? `${runDirectory}/home`,
    staged: workspace?.staged ?? `${runDirectory}/staged`,
  };
}

/**
 * The two parents of per-Run directories: one for the working directories of Runs without a workspace, and one for the
 * agent's files.
 */
export function runParents(root: string): readonly [string, string] {
  return [`${root}/runs`, `${root}/${reservedDirectory}/runs`];
}

/** Whether a name is valid for the directory of a Run or a workspace: a Kubernetes name or UID. */
export function isDirectoryName(name: string): boolean {
  return /^[A-Za-z0-9]([A-Za-z0-9._-]{0,251}[A-Za-z0-9])?$/.test(name);
}

// The API server has already validated names and UIDs, so a slash here would be a dangerous bug.
function component(name: string): string {
  if (!isDirectoryName(name)) throw new RangeError(`"${name}" is not a Kubernetes name or UID`);
  return name;
}
