import { execFile } from "node:child_process";
import { fstatSync } from "node:fs";
import { readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import type { InputFiles } from "../environment.ts";

const execute = promisify(execFile);

export const systemFiles: InputFiles = {
  async list(path) {
    const info = await stat(path);
    return info.isDirectory() ? readdir(path) : undefined;
  },
  read: (path) => readFile(path),
  async readInput() {
    const chunks: Uint8Array[] = [];
    for await (const chunk of process.stdin) chunks.push(chunk as Uint8Array);
    return Buffer.concat(chunks);
  },
  hasInput() {
    try {
      const input = fstatSync(0);
      return input.isFIFO() || (input.isFile() && input.size > 0);
    } catch {
      // The parent process closed standard input.
      return false;
    }
  },
  async actionSource(uses, server) {
    const [, repository, path = "", ref] = /^([\w.-]+\/[\w.-]+)((?:\/[\w./-]+)?)@([\w./-]+)$/.exec(uses) ?? [];
    if (repository === undefined || ref === undefined || uses.includes("..")) return undefined;
    const directory = join(homedir(), ".cache", "kruntimes", "actions-source", repository, ref.replaceAll("/", "_"));
    if (await stat(directory).catch(() => undefined)) return `${directory}${path}`;
    const fetched = `${directory}.${process.pid}`;
    const git = (...args: string[]) =>
      execute("git", args, { timeout: 60_000, env: { ...process.env, GIT_TERMINAL_PROMPT: "0" } });
    try {
      await git("init", "-q", fetched);
      await git("-C", fetched, "fetch", "-q", "--depth", "1", "--", `${server}/${repository}`, ref);
      await git("-C", fetched, "checkout", "-q", "FETCH_HEAD");
      await rename(fetched, directory);
      return `${directory}${path}`;
    } catch {
      // The network is unavailable, the action does not exist, or another process fetched it first.
      await rm(fetched, { recursive: true, force: true });
      return (await stat(directory).catch(() => undefined)) && `${directory}${path}`;
    }
  },
  async repositoryOf(path) {
    const start = dirname(resolve(path));
    const git = async (...args: string[]) => {
      try {
        const { stdout } = await execute("git", ["-C", start, ...args], { timeout: 10_000 });
        return stdout.trim() || undefined;
      } catch {
        return undefined; // no repository, no commit, no origin, or no git
      }
    };
    const [directory = start, sha, branch, url, named, usual] = await Promise.all([
      git("rev-parse", "--show-toplevel"),
      git("rev-parse", "--verify", "-q", "HEAD"),
      git("symbolic-ref", "-q", "--short", "HEAD"),
      git("remote", "get-url", "origin"),
      git("symbolic-ref", "-q", "refs/remotes/origin/HEAD"),
      git("for-each-ref", "--count=1", "--format=%(refname:short)", "refs/heads/main", "refs/heads/master"),
    ]);
    const origin = url?.replace(/^(https?:\/\/)[^/]*@/i, "$1");
    const defaultBranch = named?.replace("refs/remotes/origin/", "") ?? usual;
    return {
      directory,
      ...(sha && { sha }),
      ...(branch && { branch }),
      ...(defaultBranch && { defaultBranch }),
      ...(origin && { origin }),
    };
  },
};
