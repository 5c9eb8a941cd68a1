/** Asks Git about the repository that contains a workflow file. */
import { execFile } from "node:child_process";
import { dirname, resolve } from "node:path";
import { promisify } from "node:util";
import type { InputFiles, Repository } from "../environment.ts";

/** Every step receives the commit message as part of the event. */
const maxMessageLength = 4096;

/** A repository's configuration can name programs for both, and reading a folder should start neither. */
const withoutHelpers = ["-c", "core.fsmonitor=false", "-c", "protocol.allow=never"];

async function runGit(directory: string, ...args: string[]): Promise<string> {
  const options = { timeout: 10_000, maxBuffer: 64 * 1024 * 1024 };
  const { stdout } = await promisify(execFile)("git", ["-C", directory, ...withoutHelpers, ...args], options);
  return stdout.trim();
}

/** Returns undefined if Git is not installed, or returns no result. */
async function git(directory: string, ...args: string[]): Promise<string | undefined> {
  return (await runGit(directory, ...args).catch(() => "")) || undefined;
}

export async function inspectRepository(path: string): Promise<Repository> {
  const start = dirname(resolve(path));
  const [root, sha, head, tags, log, url, defaultBranch] = await Promise.all([
    git(start, "rev-parse", "--show-toplevel"),
    git(start, "rev-parse", "--verify", "-q", "HEAD"),
    git(start, "symbolic-ref", "-q", "HEAD"),
    git(start, "tag", "--points-at", "HEAD"),
    git(start, "log", "-1", "--no-show-signature", "--format=%P%x00%an%x00%ae%x00%cI%x00%B"),
    // Unlike `git remote get-url`, this does not apply url.<base>.insteadOf, which would hide the name of the
    // repository.
    git(start, "config", "--get", "remote.origin.url"),
    readDefaultBranch(start),
  ]);
  const baseSha =
    defaultBranch && (await mergeBase(start, [`refs/remotes/origin/${defaultBranch}`, `refs/heads/${defaultBranch}`]));
  // An alias such as gh:owner/name has a meaning only after Git has rewritten it.
  const address = /^(https?:|ssh:|git@)/i.test(url ?? "") ? url : await git(start, "remote", "get-url", "origin");
  const origin = address?.replace(/^(https?:\/\/)[^/]*@/i, "$1");
  const branch = head?.replace(/^refs\/heads\//, "");
  const tag = tags?.split("\n")[0];
  return {
    directory: root ?? start.replace(/[\\/]\.github[\\/]workflows$/, ""),
    ...(sha && { sha }),
    ...(branch && { branch }),
    ...(tag && { tag }),
    ...(log && { commit: commitOf(log) }),
    ...(baseSha && { baseSha }),
    ...(defaultBranch && { defaultBranch }),
    ...(origin && { origin }),
  };
}

function commitOf(log: string): NonNullable<Repository["commit"]> {
  const [parents = "", name = "", email = "", timestamp = "", message = ""] = log.split("\0");
  const [parent] = parents.split(" ");
  const clipped = message.slice(0, maxMessageLength).toWellFormed();
  return { message: clipped, author: { name, email }, timestamp, ...(parent && { parent }) };
}

async function readDefaultBranch(directory: string): Promise<string | undefined> {
  const named = await git(directory, "symbolic-ref", "-q", "refs/remotes/origin/HEAD");
  const commonBranches = ["refs/heads/main", "refs/heads/master"];
  return (
    named?.replace("refs/remotes/origin/", "") ??
    git(directory, "for-each-ref", "--count=1", "--format=%(refname:lstrip=2)", ...commonBranches)
  );
}

/** Returns the common ancestor of HEAD and the first of the branches that exists. Use full names, which no tag can replace. */
async function mergeBase(directory: string, branches: readonly string[]): Promise<string | undefined> {
  for (const branch of branches) {
    const base = await git(directory, "merge-base", "--", "HEAD", branch);
    if (base !== undefined) return base;
  }

  return undefined;
}

export const changedFiles: InputFiles["changedFiles"] = async (directory, since) => {
  const defaultBranch = `refs/remotes/origin/${(await readDefaultBranch(directory)) ?? "HEAD"}`;
  const base = await mergeBase(directory, since === "upstream" ? ["@{upstream}", defaultBranch] : [defaultBranch]);
  if (base === undefined) return [];

  const lists = await Promise.all([
    git(directory, "diff", "--name-only", "--no-renames", "-z", base, "--"),
    git(directory, "ls-files", "--others", "--exclude-standard", "-z"),
  ]);
  return lists.flatMap((list = "") => list.split("\0")).filter((path) => path !== "");
};
