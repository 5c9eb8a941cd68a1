import { readFileSync } from "node:fs";
import { basename } from "node:path";
import type { ReadStream } from "node:tty";
import { fileURLToPath } from "node:url";
import { systemDownloadFiles } from "#sdk/artifacts/download-files.ts";
import { systemCopies } from "#sdk/sessions/copy-files.ts";
import { systemClock } from "#system/clock.ts";
import { systemRandom } from "#system/random.ts";
import type { Environment, Input } from "../environment.ts";
import { openInBrowser } from "./browser.ts";
import { systemConnect, systemContexts } from "./connect.ts";
import { systemFiles } from "./input-files.ts";
import type { Interrupts } from "./interrupts.ts";
import { systemMachine } from "./machine.ts";
import { systemOutput } from "./output.ts";
import { ask } from "./prompt.ts";
import { systemStateDirectories } from "./state-directories.ts";

/** Directory of this installation. */
const root = new URL("../../", import.meta.url);

/** Creates the real environment of this process. */
export function systemEnvironment(interrupts: Interrupts): Environment {
  // Standard input, a FIFO or a Git server can keep a command waiting forever.
  const { whileReading } = interrupts;
  const { version } = JSON.parse(readFileSync(new URL("package.json", root), "utf8")) as { version: string };
  return {
    out: systemOutput(process.stdout, process.env),
    err: systemOutput(process.stderr, process.env),
    files: {
      ...systemFiles,
      read: (path) => whileReading(systemFiles.read(path)),
      readInput: () => whileReading(systemFiles.readInput()),
      download: (...args) => whileReading(systemFiles.download(...args)),
    },
    input: systemInput(process.stdin),
    copies: systemCopies,
    stateDirectories: systemStateDirectories,
    openLogFile: async (path, verbose) => (await import("./log-file.ts")).openLogFile(path, verbose),
    clock: systemClock,
    random: systemRandom,
    interrupted: interrupts.signal,
    onSecondInterrupt: interrupts.onSecond,
    ask,
    variables: process.env,
    platform: process.platform,
    invokedAs: basename(process.argv[1] ?? "").startsWith("kubectl-") ? "kubectl krt" : "krt",
    connect: (choice) => whileReading(systemConnect(choice)),
    contexts: systemContexts,
    downloads: systemDownloadFiles,
    openInBrowser,
    machine: systemMachine(fileURLToPath(new URL("bin/krt.mjs", root))),
    version,
    entry: [process.execPath, fileURLToPath(new URL("bin/kruntimes.mjs", root))],
  };
}

/** Standard input of this process. */
function systemInput(stream: ReadStream): Input {
  const isTerminal = stream.isTTY === true;
  return {
    isTerminal,
    open(raw) {
      if (raw && isTerminal) stream.setRawMode(true);
      return {
        bytes: stream,
        close() {
          if (raw && isTerminal) stream.setRawMode(false);

          stream.destroy();
        },
      };
    },
  };
}
