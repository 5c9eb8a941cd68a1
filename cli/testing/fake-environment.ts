import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import type { Environment, InputFiles } from "../environment.ts";
import { Capture } from "./capture.ts";

/** Creates fake files, keyed by path. A path that ends with `/` is a directory. */
export function fakeFiles(files: Readonly<Record<string, string | Uint8Array>>, input = ""): InputFiles {
  const missing = (path: string) => Object.assign(new Error(`no such file: ${path}`), { code: "ENOENT" });
  return {
    async list(path) {
      const prefix = path.endsWith("/") ? path : `${path}/`;
      const names = Object.keys(files).filter((name) => name.startsWith(prefix));
      if (names.length > 0) return names.map((name) => name.slice(prefix.length)).filter((name) => name !== "");
      if (files[path] === undefined) throw missing(path);
      return undefined;
    },
    async read(path) {
      const content = files[path];
      if (content === undefined) throw missing(path);
      return typeof content === "string" ? new TextEncoder().encode(content) : content;
    },
    readInput: async () => new TextEncoder().encode(input),
    hasInput: () => input !== "",
    repositoryOf: async () => ({ directory: "/src" }),
    changedFiles: async () => [],
    download: async (_, repository, ref) => ({ directory: `/downloads/${repository}@${ref}` }),
    downloadDirectory: () => "/downloads",
    hasProgram: () => false,
  };
}

/** Creates a fake environment that cannot start anything. */
export function fakeEnvironment(files: InputFiles = fakeFiles({})) {
  const out = new Capture();
  const err = new Capture();
  const unexpectedCall = () => {
    throw new Error("no cluster may be started here");
  };

  const env: Environment = {
    out,
    err,
    files,
    input: { isTerminal: false, open: unexpectedCall },
    copies: {
      kind: unexpectedCall,
      realPath: unexpectedCall,
      list: unexpectedCall,
      read: unexpectedCall,
      mode: unexpectedCall,
      write: unexpectedCall,
      makeDirectory: unexpectedCall,
    },
    stateDirectories: { make: unexpectedCall, remove: unexpectedCall, removeOnAbruptExit: unexpectedCall },
    openLogFile: async () => ({ logger: silentLogger, tail: () => [], close: () => {} }),
    clock: new VirtualClock(),
    random: seededRandom(1),
    interrupted: new AbortController().signal,
    onSecondInterrupt: () => () => {},
    ask: async () => undefined,
    variables: {},
    platform: "linux",
    invokedAs: "krt",
    connect: unexpectedCall,
    contexts: async () => ["here", "there"],
    downloads: { exists: unexpectedCall, openPartial: unexpectedCall },
    openInBrowser: () => {},
    machine: {
      makeDirectory: unexpectedCall,
      spawn: unexpectedCall,
      signal: unexpectedCall,
      isAlive: unexpectedCall,
      crash: unexpectedCall,
    },
    version: "1.2.3",
    entry: [],
  };
  return { env, out, err };
}
