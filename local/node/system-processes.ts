import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, existsSync, openSync } from "node:fs";
import { lstat, readdir, readFile, rm, rmdir } from "node:fs/promises";
import { getCompileCacheDir } from "node:module";
import { killExecutorProcesses } from "#runtime/executor/leftovers.ts";
import { executorNodeArguments } from "#runtime/executor/node-arguments.ts";
import type { Clock } from "#system/ports.ts";
import { sleep } from "#system/ports.ts";
import { unlessErrno } from "#util/fallback.ts";
import { hash8 } from "#util/hash.ts";
import { executorVariables } from "./inherited-variables.ts";
import type { NodeLayout } from "./layout.ts";
import { followLines } from "./lines.ts";
import { type Process, type Processes, podMark, type StartRequest } from "./processes.ts";

/** The only variables that Pod processes inherit from this process. */
const inherited = ["PATH", "LANG", "LC_ALL", "TZ", "HOME", "USER", "TMPDIR"];

/**
 * Real processes of this machine.
 * @param entry node and the program that takes a component and its flags: `[node, bin/kruntimes.mjs]`
 */
export function systemProcesses(entry: readonly string[], layout: NodeLayout, clock: Clock): Processes {
  return {
    start: (request) => startProcess(entry, request, layout),
    async endPod(podUid, except = new Set()) {
      // A process may fork before it is signalled, so repeat until none is left.
      for (;;) {
        const pids = (await markedProcesses(`${podMark}=${podUid}`)).filter((pid) => !except.has(pid));
        if (pids.length === 0) break;

        for (const pid of pids) signalProcess(pid, "SIGKILL");
        await sleep(clock, 5);
      }

      // Daemons that have overwritten their environment no longer carry the Pod's mark.
      await killExecutorProcesses(layout.executorSocket(podUid), clock);
      await removeTemporaryDirectories(podUid, layout);
    },
  };
}

/** Jobs of GitHub workflows create a directory in /tmp. In a real Pod, it is deleted with the container. */
const temporaryPrefix = (podUid: string): string => `krt-${podUid.slice(0, 8)}-`;

/** The directories with this prefix have a link to the temporary directory of each workspace. */
const clusterPrefix = ({ pods }: NodeLayout): string => `krt-${hash8(pods)}-`;

async function removeTemporaryDirectories(podUid: string, layout: NodeLayout): Promise<void> {
  const names = await readdir("/tmp").catch(() => []);
  const withPrefix = (prefix: string) => names.filter((name) => name.startsWith(prefix)).map((name) => `/tmp/${name}`);
  // A directory that cannot be deleted must not keep the Pod from ending.
  await Promise.allSettled(
    withPrefix(temporaryPrefix(podUid)).map((path) => rm(path, { recursive: true, force: true })),
  );
  await Promise.allSettled(withPrefix(clusterPrefix(layout)).map(removeBrokenLinks));
}

/** The links to a Pod's workspaces lead through that Pod's links. Removes the directory too, if it is then empty. */
async function removeBrokenLinks(directory: string): Promise<void> {
  if (!(await lstat(directory)).isDirectory()) return;

  for (const name of await readdir(directory))
    if (!existsSync(`${directory}/${name}`)) await rm(`${directory}/${name}`, { force: true });

  await rmdir(directory);
}

/** The compiled programs include a separate build of the step runner, which starts faster. */
function stepEntry(entry: readonly string[]): readonly string[] {
  const compiled = `${import.meta.dirname}/github-step/main.cjs`;
  return existsSync(compiled) ? [entry[0] ?? "", compiled] : entry;
}

function startProcess(entry: readonly string[], request: StartRequest, layout: NodeLayout): Process {
  const [node = "", ...program] = entry;
  const isExecutor = request.args[0] === "executor";
  const nodeArguments = isExecutor ? executorNodeArguments : [];
  const errors = openSync(request.errorLog, "a", 0o600);
  let child: ChildProcess;
  try {
    child = spawn(node, [...nodeArguments, ...program, ...request.args], {
      cwd: request.workingDirectory,
      detached: true,
      // The IPC channel lets the child detect when this process exits, for any reason.
      stdio: ["ignore", "pipe", errors, "ipc"],
      env: {
        ...Object.fromEntries(inherited.flatMap((name) => (process.env[name] ? [[name, process.env[name]]] : []))),
        ...(isExecutor && executorVariables(process.env, stepEntry(entry), getCompileCacheDir())),
        ...(isExecutor && {
          KRUNTIMES_TMP_PREFIX: `/tmp/${temporaryPrefix(request.podUid)}`,
          KRUNTIMES_CLUSTER_TMP_PREFIX: `/tmp/${clusterPrefix(layout)}`,
        }),
        ...request.env,
        [podMark]: request.podUid,
      },
    });
  } finally {
    closeSync(errors);
  }

  const ended = new Promise<string>((resolve) => {
    child.once("error", (error) => resolve(`could not be started: ${error.message}`));
    child.once("close", (code, signal) => resolve(signal === null ? `exit code ${code}` : `signal ${signal}`));
  });
  child.on("message", request.onMessage);
  if (child.stdout !== null) followLines(child.stdout, request.onOutput);

  const { pid } = child;
  return {
    pid: pid ?? 0,
    ended,
    signal(name) {
      if (pid !== undefined && child.exitCode === null && child.signalCode === null) signalProcess(pid, name);
    },
  };
}

function signalProcess(pid: number, name: "SIGTERM" | "SIGKILL"): void {
  unlessErrno(["ESRCH"], () => process.kill(pid, name)); // the process may have exited already, which is fine
}

/**
 * Returns the IDs of the processes whose environment has the variable. Zombies have no environment, so they are
 * excluded.
 */
async function markedProcesses(variable: string): Promise<number[]> {
  const wanted = Buffer.from(`\0${variable}\0`);
  const entries = (await readdir("/proc")).filter((name) => /^[0-9]+$/.test(name));
  const found = await Promise.all(
    entries.map(async (name) => {
      const environment = await readFile(`/proc/${name}/environ`).catch(() => undefined);
      if (environment === undefined) return undefined;
      return Buffer.concat([Buffer.from("\0"), environment, Buffer.from("\0")]).includes(wanted)
        ? Number(name)
        : undefined;
    }),
  );
  return found.filter((pid) => pid !== undefined);
}
