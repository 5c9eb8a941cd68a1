/** What an agent leaves to its successor should it be ended while it stores artifacts. Adapter: touches the system. */

import { readdir, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { podContainers } from "#api/pod-layout.ts";
import { type ExecutionId, executionKey } from "#runtime/executor-client.ts";
import { lastTermination } from "../attempts/last-end.ts";
import type { AgentDeps, Collections } from "../deps.ts";

const prefix = "kruntimes-collecting-";

/** What Node.js exits with when its heap is full: 128 and SIGABRT. */
const heapIsFull = 134;

/**
 * Marks in the agent's private directory, which outlives a restart of its container and which no program of a Run reaches. When the
 * agent before this one ran out of memory, what it was storing then is not stored again: it would happen over and over.
 */
export function collectionMarks(
  deps: Pick<AgentDeps, "client" | "clock" | "logger" | "self">,
  directory = tmpdir(),
): Collections {
  const markOf = (id: ExecutionId) => `${prefix}${executionKey(id).replaceAll("/", "-")}`;
  // Marks are for a rare case: without them artifacts are stored all the same.
  const isTrouble = (error: unknown) =>
    deps.logger.warn("could not record which Runs are uploading artifacts", { error });
  const blamed = blame().catch((error: unknown): ReadonlySet<string> => {
    isTrouble(error);
    return new Set();
  });

  async function blame(): Promise<ReadonlySet<string>> {
    const marks = (await readdir(directory)).filter((name) => name.startsWith(prefix));
    if (marks.length === 0) return new Set();
    const times = await Promise.all(marks.map(async (name) => (await stat(join(directory, name))).mtimeMs));
    const end = await lastTermination(deps, podContainers.agent, Math.max(...times));
    const isToBlame = end?.reason === "OOMKilled" || end?.exitCode === heapIsFull;
    for (const name of marks) await rm(join(directory, name), { force: true });
    return new Set(isToBlame ? marks : []);
  }

  return {
    async begin(id) {
      const mark = markOf(id);
      if ((await blamed).has(mark)) return false;
      await writeFile(join(directory, mark), "", { mode: 0o600 }).catch(isTrouble);
      return true;
    },
    end: (id) => rm(join(directory, markOf(id)), { force: true }).catch(isTrouble),
  };
}
