/**
 * Adapter: the calls of the C library that start a process without copying ours. Node forks: the kernel copies the page tables of
 * the whole executor, throws them away at once, and faults on each page that we write afterwards. posix_spawn(3) does none of that.
 */
import { constants } from "node:fs";
import { isMainThread } from "node:worker_threads";
import type { Pipe } from "#runtime/executor/pipes.ts";

/** A program, and all that its process begins with. No text has a zero byte. */
export interface Launch {
  readonly path: string;
  readonly argv: readonly string[];
  /** `NAME=value` */
  readonly environment: readonly string[];
  readonly workingDir: string;
  /** Descriptors above 2; without `input` that is /dev/null. */
  readonly stdio: { readonly input: number | undefined; readonly stdout: number; readonly stderr: number };
}

export interface Libc {
  /** Closed in every program that is not given it. @throws when there are no descriptors left */
  pipe(): Pipe;
  /**
   * Starts a process that leads a session of its own, with no signal blocked or ignored.
   * @param exited gets the status of wait(2)
   * @returns its number; undefined when it cannot be started
   */
  spawn(launch: Launch, exited: (status: number) => void): number | undefined;
  /** As that of `Processes`, without an exception for the usual answer. */
  groupExists(group: number): boolean;
  /** Takes O_NONBLOCK from an open file that has it. */
  keepBlocking(fd: number): void;
}

// Of Linux on x64 and arm64, with glibc as with musl.
const O_CLOEXEC = 0o2000000;
const F_GETFL = 3;
const F_SETFL = 4;
const WNOHANG = 1;
/** POSIX_SPAWN_SETSIGDEF, POSIX_SPAWN_SETSIGMASK and POSIX_SPAWN_SETSID. */
const spawnFlags = 0x04 | 0x08 | 0x80;
const signalSetBytes = 128;
/** Room for a structure that only the library looks into; the larger of the two has 336 bytes. */
const opaqueBytes = 1024;

let loaded: Promise<Libc> | undefined;

/** @throws where that is not to be had: another system, a library older than glibc 2.29, an installation without Koffi's part. */
export function loadLibc(): Promise<Libc> {
  loaded ??= load();
  return loaded;
}

async function load(): Promise<Libc> {
  const isKnown = process.platform === "linux" && ["x64", "arm64"].includes(process.arch);
  if (!isKnown) throw new Error(`${process.platform} on ${process.arch} is not provided for`);
  if (!isMainThread) throw new Error("a thread is not told when a child ends");
  const { default: koffi } = await import("koffi");
  const library = koffi.load(null);
  const pipe2 = library.func("int pipe2(int *, int)");
  const fcntl = library.func("int fcntl(int, int, int)");
  const kill = library.func("int kill(int, int)");
  const waitpid = library.func("int waitpid(int, int *, int)");
  const spawn = library.func("int posix_spawn(int *, const char *, void *, void *, const char **, const char **)");
  const begin = library.func("int posix_spawn_file_actions_init(void *)");
  const addOpen = library.func("int posix_spawn_file_actions_addopen(void *, int, const char *, int, int)");
  const addDup2 = library.func("int posix_spawn_file_actions_adddup2(void *, int, int)");
  const addChdir = library.func("int posix_spawn_file_actions_addchdir_np(void *, const char *)");
  const end = library.func("int posix_spawn_file_actions_destroy(void *)");

  const actions = Buffer.alloc(opaqueBytes);
  const attributes = Buffer.alloc(opaqueBytes);
  library.func("int posix_spawnattr_init(void *)")(attributes);
  library.func("int posix_spawnattr_setflags(void *, short)")(attributes, spawnFlags);
  // Not sigfillset: it leaves out the library's own two signals, which the program would then find ignored.
  library.func("int posix_spawnattr_setsigdefault(void *, void *)")(attributes, Buffer.alloc(signalSetBytes, 0xff));
  library.func("int posix_spawnattr_setsigmask(void *, void *)")(attributes, Buffer.alloc(signalSetBytes));

  const answer = new Int32Array(2);
  const children = new Map<number, (status: number) => void>();
  // One signal may stand for several ends. Each is asked for by its number: the other children are Node's.
  process.on("SIGCHLD", () => {
    for (const [pid, exited] of children) {
      if (waitpid(pid, answer, WNOHANG) !== pid) continue;
      children.delete(pid);
      exited(answer[0] ?? 0);
    }
  });

  return {
    pipe() {
      if (pipe2(answer, O_CLOEXEC) !== 0) throw new Error(`no pipe can be opened (errno ${koffi.errno()})`);
      const [readEnd = -1, writeEnd = -1] = answer;
      return { readEnd, writeEnd };
    },
    spawn({ path, argv, environment, workingDir, stdio: { input, stdout, stderr } }, exited) {
      if (begin(actions) !== 0) return undefined;
      try {
        const failure =
          (input === undefined
            ? addOpen(actions, 0, "/dev/null", constants.O_RDONLY, 0)
            : addDup2(actions, input, 0)) ||
          addDup2(actions, stdout, 1) ||
          addDup2(actions, stderr, 2) ||
          addChdir(actions, workingDir) ||
          spawn(answer, path, actions, attributes, [...argv, null], [...environment, null]);
        if (failure !== 0) return undefined;
      } finally {
        end(actions);
      }
      const [pid = 0] = answer;
      children.set(pid, exited);
      return pid;
    },
    groupExists: (group) => kill(-group, 0) === 0 || koffi.errno() === koffi.os.errno.EPERM,
    keepBlocking(fd) {
      const flags: number = fcntl(fd, F_GETFL, 0);
      if (flags >= 0 && (flags & constants.O_NONBLOCK) !== 0) fcntl(fd, F_SETFL, flags & ~constants.O_NONBLOCK);
    },
  };
}
