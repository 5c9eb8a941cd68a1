/**
 * `actions/checkout`. `RUNNER_SOURCE` is the URL of the workflow's repository or, in a local run, the user's working
 * tree.
 */
import { appendFileSync, existsSync, mkdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { isCommitId } from "#api/sources/git.ts";
import { isInside } from "#util/paths.ts";
import type { BuiltInAction, BuiltInContext, ExecOptions } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { isDirectory, namesIn, readText } from "../files.ts";
import { captureOutput, run } from "../programs.ts";
import { writeCredentials } from "./credentials.ts";
import { type CheckoutOptions, readOptions } from "./options.ts";
import { branchOf, candidatesFor, commitsAtDepth, type Target, trackingRef, withoutCredentials } from "./refs.ts";
import { copyChanges, copyDirectory, inspectWorkingTree, type WorkingTree } from "./working-tree.ts";

interface Checkout {
  readonly context: BuiltInContext;
  readonly options: CheckoutOptions;
  /** Only set if the source is a directory. */
  readonly tree: WorkingTree | undefined;
  /** Runs Git in the target directory, and returns its output. */
  git(args: readonly string[], options?: ExecOptions): Promise<string>;
}

export const checkout: BuiltInAction = {
  async main(context) {
    const options = readOptions(context);
    const { source, directory } = options;
    if (options.setSafeDirectory) {
      const file = join(context.directories.home, ".gitconfig");
      await run(context, "git", ["config", "--file", file, "--add", "safe.directory", "*"]);
    }

    const tree = isDirectory(source) ? await inspectWorkingTree(context, source) : undefined;
    const credentials = writeCredentials(context, options.serverUrl);
    const config = credentials === undefined ? [] : ["-c", `include.path=${credentials}`];
    const env = { GIT_TERMINAL_PROMPT: "0" };
    const git: Checkout["git"] = (args, overrides) =>
      run(context, "git", [...config, ...args], { cwd: directory, env, capture: true, ...overrides });
    try {
      await checkOut({ context, options, tree, git });
      if (!credentials || !options.persistCredentials) return;

      const persist = ["config", "include.path", credentials];
      await git(persist);
      if (options.submodules !== "false") await git(["submodule", "foreach", "--recursive", "git", ...persist]);
    } finally {
      if (credentials && !options.persistCredentials) rmSync(dirname(credentials), { recursive: true });
    }
  },
};

async function checkOut(checkout: Checkout): Promise<void> {
  const { context, options, tree, git } = checkout;
  await prepareRepository(checkout);
  if (tree !== undefined && tree.commit === undefined && options.ref === "") {
    copyDirectory(context, tree.directory, options.directory);
    context.log(`Copied ${tree.directory}, which has no commits`);
    return;
  }

  const target = await resolveTarget(checkout);
  const commit = await fetchCommit(checkout, target);
  const branch = branchOf(target.ref);
  await setSparsePatterns(checkout);
  await git(["checkout", "--quiet", "--force", ...(branch ? ["-B", branch] : ["--detach"]), commit]);
  if (branch) {
    await git(["config", `branch.${branch}.remote`, "origin"]);
    await git(["config", `branch.${branch}.merge`, target.ref]);
  }

  context.log(`Checked out ${target.ref || "commit"} at ${commit}`);
  if (tree !== undefined && options.ref === "") {
    const count = await copyChanges(context, tree, options.directory, await sparseExclusions(checkout));
    if (count > 0) context.log(`Applied uncommitted changes to ${count} ${count === 1 ? "file" : "files"}`);
  }

  if (options.submodules !== "false") {
    const recursive = options.submodules === "recursive" ? ["--recursive"] : [];
    await git(["submodule", "sync", ...recursive]);
    await git(["submodule", "update", "--init", "--force", ...recursive], { capture: false });
  }

  context.setOutput("ref", context.input("ref") || target.ref);
  context.setOutput("commit", commit);
}

/**
 * As on GitHub, an earlier checkout of the same repository is reused, and any other content of the directory is
 * deleted.
 */
async function prepareRepository({ context, options, tree, git }: Checkout): Promise<void> {
  const { directory, clean } = options;
  if (tree !== undefined && isInside({ path: realpathSync(tree.directory), directory })) {
    throw new StepError(`cannot check out ${tree.directory} into itself. Set the input "path" to another directory.`);
  }

  const origin = withoutCredentials(tree?.origin ?? options.source);
  mkdirSync(directory, { recursive: true });
  const gitOutput = (...args: string[]) => captureOutput(context, "git", args, { cwd: directory });
  const isReused = existsSync(join(directory, ".git")) && (await gitOutput("config", "remote.origin.url")) === origin;
  if (clean) {
    for (const name of namesIn(directory)) {
      const path = join(directory, name);
      const isInUse = Object.values(context.directories).some((other) =>
        isInside({ path: normalize(other), directory: path }),
      );
      if (isInUse || (isReused && name === ".git")) continue;

      rmSync(path, { recursive: true, force: true });
    }
  }

  await git(["init", "--quiet"]);
  await git(["config", "remote.origin.url", origin]);
  await git(["config", "remote.origin.fetch", "+refs/heads/*:refs/remotes/origin/*"]);
  await git(["config", "gc.auto", "0"]);
}

async function resolveTarget({ context, options, tree, git }: Checkout): Promise<Target> {
  const { ref, source } = options;
  if (isCommitId(ref)) return { revision: ref, ref: "" };
  if (ref === "" && tree !== undefined) return { revision: "HEAD", ref: tree.ref };

  const { GITHUB_SHA = "", GITHUB_REF = "" } = options.isOwnRepository ? context.env() : {};
  if (ref === "" && isCommitId(GITHUB_SHA)) return { revision: GITHUB_SHA, ref: GITHUB_REF };

  const name = ref || GITHUB_REF || "HEAD";
  if (name === "HEAD") {
    const head = await git(["ls-remote", "--symref", "--", source, "HEAD"]);
    return { revision: "HEAD", ref: /^ref: (\S+)\tHEAD$/m.exec(head)?.[1] ?? "" };
  }

  const candidates = candidatesFor(name, tree !== undefined);
  const listed = await git(["ls-remote", "--", source, ...candidates.map(({ revision }) => revision)]);
  const target = candidates.find(({ revision }) => listed.includes(`\t${revision}\n`));
  if (target !== undefined) return target;
  throw new StepError(
    `the ref "${name}" does not exist in ${withoutCredentials(source)}. Use a branch, a tag or a full commit ID.`,
  );
}

async function fetchCommit(checkout: Checkout, target: Target): Promise<string> {
  const { context, options, tree, git } = checkout;
  const { depth, directory } = options;
  if (tree?.filter) await borrowObjects(checkout, tree, tree.filter);

  // A filter only saves transfers, so it does not apply to a local source. Git accepts it only for a named remote.
  const remote = options.filter && !tree ? [`--filter=${options.filter}`, "--", "origin"] : ["--", options.source];
  const fetch = (flags: readonly string[], ...refspecs: string[]) =>
    git([
      "fetch",
      "--quiet",
      "--no-tags",
      "--no-recurse-submodules",
      "--update-shallow",
      ...flags,
      ...remote,
      ...refspecs,
    ]).catch((error: unknown) => {
      if (!(error instanceof StepError) || tree !== undefined || !isCommitId(target.revision)) throw error;

      const advice = `Check that you have pushed the commit ${target.revision} to ${withoutCredentials(options.source)}.`;
      throw new StepError(`${error.message}\n${advice}`, { cause: error });
    });
  const tags = "+refs/tags/*:refs/tags/*";
  if (depth > 0) {
    await fetch(tree?.filter ? [] : [`--depth=${depth}`], target.revision, ...(options.fetchTags ? [tags] : []));
  } else {
    if (tree?.isShallow) {
      context.warning(
        `fetch-depth is 0, but ${tree.directory} is a shallow clone, so the job has only part of the history. Run "git fetch --unshallow" in that clone.`,
      );
    }

    const deepen = !tree?.filter && existsSync(join(directory, ".git/shallow")) ? ["--unshallow"] : [];
    // The user's local branches come second, so that they override the remote-tracking branches.
    if (tree) await fetch([], "+refs/remotes/origin/*:refs/remotes/origin/*", "^refs/remotes/origin/HEAD");

    await fetch(deepen, target.revision, "+refs/heads/*:refs/remotes/origin/*", tags);
  }

  const [fetched = "", commit = ""] = (await git(["rev-parse", "FETCH_HEAD", "FETCH_HEAD^{commit}"])).split("\n");
  if (tree?.filter && depth > 0) await limitHistory(checkout, commit);

  const tracking = trackingRef(target.ref);
  // Replacing an annotated tag with its commit would hide the tag from `git describe`.
  const isTagged =
    tracking?.startsWith("refs/tags/") &&
    (await git(["for-each-ref", "--format=%(*objectname)", tracking])).trim() === commit;
  if (tracking && !isTagged) await git(["update-ref", tracking, fetched]);
  return commit;
}

/**
 * A partial clone cannot serve the objects that it does not have, so a fetch from it fails. Instead, the job's
 * repository reads the objects of the user's clone, and asks `origin` for missing objects in the same way as that
 * clone.
 */
async function borrowObjects({ options, git }: Checkout, { gitDirectory }: WorkingTree, filter: string): Promise<void> {
  writeFileSync(join(options.directory, ".git/objects/info/alternates"), `${join(gitDirectory, "objects")}\n`);
  writeShallowCommits(options.directory, readText(join(gitDirectory, "shallow")) ?? "");
  await git(["config", "remote.origin.promisor", "true"]);
  await git(["config", "remote.origin.partialclonefilter", filter]);
}

function writeShallowCommits(directory: string, lines: string): void {
  const file = join(directory, ".git/shallow");
  if (lines === "") rmSync(file, { force: true });
  else writeFileSync(file, lines);
}

/** Has the effect of `git fetch --depth` on a repository that already has all commits. */
async function limitHistory({ options, git }: Checkout, commit: string): Promise<void> {
  const boundary = commitsAtDepth(await git(["rev-list", "--parents", commit]), commit, options.depth);
  for (const id of boundary) appendFileSync(join(options.directory, ".git/shallow"), `${id}\n`);
}

async function setSparsePatterns({ options, git }: Checkout): Promise<void> {
  const { sparsePatterns, coneMode, directory } = options;
  if (sparsePatterns.length > 0) {
    await git(["sparse-checkout", "set", coneMode ? "--cone" : "--no-cone", "--stdin"], {
      input: sparsePatterns.join("\n"),
    });
  } else if (existsSync(join(directory, ".git/info/sparse-checkout"))) {
    await git(["sparse-checkout", "disable"]);
  }
}

async function sparseExclusions({ options, git }: Checkout): Promise<Set<string>> {
  const entries = options.sparsePatterns.length > 0 ? (await git(["ls-files", "-z", "-t"])).split("\0") : [];
  return new Set(entries.filter((entry) => entry.startsWith("S ")).map((entry) => entry.slice(2)));
}
