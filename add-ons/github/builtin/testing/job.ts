/** Runs built-in actions and shell commands as the steps of one job, with real files and programs. */
import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import type { AvailableArtifact } from "#workflows/step-runner/protocol.ts";
import type { BuiltInContext, JobDirectories } from "../../runner/built-in.ts";
import { loadBuiltIn } from "../registry.ts";

export function temporaryDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "built-in-")));
  // A real `go` leaves a telemetry process behind, which can still be writing to the home directory.
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  return directory;
}

/** Files that start with `#!` are executable. */
export function writeFiles(directory: string, files: Readonly<Record<string, string>>): string {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
  }

  return directory;
}

const gitIdentity = {
  GIT_AUTHOR_NAME: "A",
  GIT_AUTHOR_EMAIL: "a@example.com",
  GIT_COMMITTER_NAME: "A",
  GIT_COMMITTER_EMAIL: "a@example.com",
};

export function shell(cwd: string, script: string, env: NodeJS.ProcessEnv = { PATH: process.env.PATH }): string {
  const options = { cwd, env: { ...gitIdentity, ...env }, encoding: "utf8", stdio: "pipe" } as const;
  return execFileSync("/bin/bash", ["-ec", script], options).trim();
}

/** No test reaches a public registry, or the toolchains of the user who runs the tests. */
const offline = { GOPROXY: "off", RUNNER_CONDA_CHANNEL: "none", RUNNER_USER_HOME: "/nonexistent" };

export const allowSubstitution = { RUNNER_ALLOW_TOOL_SUBSTITUTION: "true" };

export interface StepRecord {
  readonly outputs: Record<string, string>;
  readonly warnings: string[];
  readonly masks: string[];
  post(): Promise<void>;
}

export class TestJob {
  readonly directories: JobDirectories;
  readonly env: Record<string, string>;
  artifacts: readonly AvailableArtifact[] = [];

  constructor(env: Readonly<Record<string, string>> = {}) {
    const root = temporaryDirectory();
    const workspace = join(root, "work/app/app");
    const home = join(root, "home");
    const job = join(home, ".github");
    const toolCache = env.RUNNER_TOOL_CACHE ?? join(job, "tools");
    this.directories = { workspace, root: join(root, "work"), home, job, temp: join(job, "temp"), toolCache };
    for (const directory of [workspace, this.directories.temp]) mkdirSync(directory, { recursive: true });
    this.env = { PATH: "/usr/bin:/bin", HOME: home, RUNNER_NODE: process.execPath, ...offline, ...env };
  }

  write(files: Readonly<Record<string, string>>): this {
    writeFiles(this.directories.workspace, files);
    return this;
  }

  run(script: string): string {
    return shell(this.directories.workspace, script, this.env);
  }

  async uses(uses: string, inputs: Readonly<Record<string, string>> = {}): Promise<StepRecord> {
    const [name = "", ref = ""] = uses.split("@");
    const action = await loadBuiltIn(name);
    if (action === undefined) throw new Error(`${name} is not built in`);

    const state: Record<string, string> = {};
    const record: StepRecord = { outputs: {}, warnings: [], masks: [], post: async () => action.post?.(context) };
    const context: BuiltInContext = {
      ref,
      inputs,
      state,
      artifacts: this.artifacts,
      directories: this.directories,
      signal: new AbortController().signal,
      input: (input) => inputs[input]?.trim() ?? "",
      env: () => this.env,
      setOutput: (key, value) => Object.assign(record.outputs, { [key]: value }),
      exportVariable: (key, value) => Object.assign(this.env, { [key]: value }),
      addPath: (directory) => Object.assign(this.env, { PATH: `${directory}:${this.env.PATH}` }),
      saveState: (key, value) => Object.assign(state, { [key]: value }),
      addMask: (value) => record.masks.push(value),
      warning: (message) => record.warnings.push(message),
      log: () => {},
      exec: (program, args, { cwd = this.directories.workspace, env, input } = {}) =>
        new Promise((resolve) => {
          const child = execFile(program, args, { cwd, env: { ...this.env, ...env } }, (error, stdout, stderr) =>
            resolve({ code: typeof error?.code === "string" ? 127 : (error?.code ?? 0), stdout, stderr }),
          );
          // A program can exit without reading its input.
          child.stdin?.on("error", () => {}).end(input);
        }),
    };
    await action.main(context);
    return record;
  }
}
