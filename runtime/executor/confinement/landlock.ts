/** Adapter: the system calls of Landlock. See landlock(7). */
import { closeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import { landlockAbis } from "#api/runtimes/confinement.ts";
import type { PosixSpawn } from "#runtime/executor/libc.ts";
import type { OpenPath } from "./paths.ts";
import { loadThreads, type NativeThread, systemError } from "./threads.ts";

/** A set of restrictions. The programs that start in one domain can signal and inspect each other. */
export interface Domain {
  readonly thread: NativeThread;
  readonly spawn: PosixSpawn;
}

export interface Landlock {
  readonly abi: number;
  /**
   * @param allowed the files and directory trees that programs can use
   * @param parent if set, programs can signal all programs below this domain, instead of only the programs of the new
   * domain
   */
  createDomain(allowed: readonly OpenPath[], parent?: Domain): Domain;
}

// These numbers are the same on x64 and arm64.
const SYS_create_ruleset = 444;
const SYS_add_rule = 445;
const SYS_restrict_self = 446;
const CREATE_RULESET_VERSION = 1;
const RULE_PATH_BENEATH = 1;
const SCOPE_SIGNAL = 2n;
const PR_SET_DUMPABLE = 4;
const PR_SET_NO_NEW_PRIVS = 38;
/** EXECUTE, WRITE_FILE and READ_FILE. */
const contentAccess = 0x7n;
/** EXECUTE and READ_FILE. */
const readAccess = 0x5n;
/**
 * REMOVE_*, MAKE_* and REFER. READ_DIR is not restricted: a rule covers a whole tree, so `ls /` would have to fail too.
 */
const entryAccess = 0x3ff0n;
/**
 * REMOVE_*, MAKE_DIR, MAKE_SOCK and MAKE_SYM. For example, Mockito attaches to its JVM through a socket that is always
 * in /tmp.
 */
const noFilesAccess = 0x12b0n;
const truncateAccess = 0x4000n;
const partialAccess = { ReadOnly: readAccess, NoFiles: noFilesAccess };

const unavailable: Readonly<Record<string, string>> = {
  ENOSYS: "the kernel or the sandbox does not have Landlock",
  ENOTSUP: "Landlock is missing from the kernel's lsm= boot parameter",
  EPERM: "the seccomp profile denies Landlock",
};

/** @throws an error that explains why Landlock is unavailable */
export async function loadLandlock(): Promise<Landlock> {
  const { default: koffi } = await import("koffi");
  const library = koffi.load(null);
  const createRuleset = library.func("long syscall(long, void *, long, long)");
  const addRule = library.func("long syscall(long, long, long, void *, long)");
  const prctl = library.func("int prctl(int, long, long, long, long)");
  function checked(result: number): number {
    if (result >= 0) return result;

    const code = getSystemErrorName(-koffi.errno());
    throw systemError(unavailable[code] ?? "could not set up Landlock", code);
  }

  const abi = checked(createRuleset(SYS_create_ruleset, null, 0, CREATE_RULESET_VERSION));
  if (abi < landlockAbis.files)
    throw new Error("before Linux 5.19, Landlock prevents moving files between directories");

  const threads = await loadThreads();
  // A program shares its domain with a thread of the executor, and could otherwise read the executor's memory through
  // that thread.
  checked(prctl(PR_SET_DUMPABLE, 0, 0, 0, 0));
  const fileAccess = contentAccess | (abi >= landlockAbis.truncation ? truncateAccess : 0n);
  const allAccess = fileAccess | entryAccess;
  const attributes = new BigUint64Array(3);
  /** struct landlock_path_beneath_attr */
  const rule = new BigUint64Array(2);

  function restrictedThread(allowed: readonly OpenPath[], parent: Domain | undefined): NativeThread {
    const scope = parent === undefined && abi >= landlockAbis.signals ? SCOPE_SIGNAL : 0n;
    // struct landlock_ruleset_attr. Older kernels accept fields that they do not know, if the fields are zero.
    attributes.set([allAccess, 0n, scope]);
    const ruleset = checked(createRuleset(SYS_create_ruleset, attributes, attributes.byteLength, 0));
    try {
      for (const { fd, isDirectory, access } of allowed) {
        const fullAccess = isDirectory ? allAccess : fileAccess;
        rule[0] = access === undefined ? fullAccess : partialAccess[access];
        rule[1] = BigInt(fd);
        checked(addRule(SYS_add_rule, ruleset, RULE_PATH_BENEATH, rule, 0));
      }

      const thread = threads.start(parent?.thread);
      const errno = thread.run(["prctl", PR_SET_NO_NEW_PRIVS, 1], ["syscall", SYS_restrict_self, ruleset]);
      if (errno === undefined) return thread;

      thread.end();
      throw systemError("could not apply the Landlock rules", errno);
    } finally {
      closeSync(ruleset);
    }
  }

  return {
    abi,
    createDomain(allowed, parent) {
      const thread = restrictedThread(allowed, parent);
      const spawn: PosixSpawn = (pid, { path, argv, environment }, actions, attributes) => {
        pid[0] = 0;
        const lists = [threads.stringList(argv), threads.stringList(environment)];
        const errno = thread.run(["posix_spawn", pid, Buffer.from(`${path}\0`), actions, attributes, ...lists]);
        // Until it executes the program, the child shares the thread's memory, including `errno`.
        if (pid[0] === 0) throw systemError("could not start the process", errno);
        return 0;
      };

      return { thread, spawn };
    },
  };
}
