/** Runs steps through the real runner, with real files and processes, in place of the controller and the agent. */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { onTestFinished } from "vitest";
import {
  type GithubStep,
  resultOutput,
  type StepRequest,
  type StepResult,
  type StepTask,
} from "#workflows/step-runner/protocol.ts";
import { parseEnvironmentFile } from "../environment-files.ts";
import { runTask } from "../system/task.ts";

export interface TestJobOptions {
  /** The files of the workspace, by their relative paths. */
  readonly files?: Readonly<Record<string, string>>;
  /** Added to the environment of each Run. */
  readonly env?: Readonly<Record<string, string>>;
  readonly contexts?: Partial<StepRequest["contexts"]>;
  readonly request?: Partial<StepRequest>;
}

export interface TestRun {
  readonly code: number;
  /** Both output streams, in the order in which they were written. */
  readonly log: string;
  readonly outputs: Readonly<Record<string, string>>;
  readonly result: StepResult;
  readonly summary: string;
}

export interface TestJob {
  /** Contains the other directories, and is deleted after the test. */
  readonly root: string;
  readonly workspace: string;
  readonly home: string;
  /** `KRUNTIME_ARTIFACTS_DIR` */
  readonly artifacts: string;
  /** Runs the main phase of a step. Its key is its `id`, if it has one. */
  step(step: GithubStep, request?: Partial<StepRequest>): Promise<TestRun>;
  task(task: StepTask, request?: Partial<StepRequest>, signal?: AbortSignal): Promise<TestRun>;
  /** Runs the post scripts that are left. */
  complete(outputs?: Readonly<Record<string, string>>): Promise<TestRun>;
}

export function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
  }
}

export function testJob(options: TestJobOptions = {}): TestJob {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "krt-job-")));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const workspace = `${root}/workspace`;
  const home = `${root}/home`;
  const artifacts = `${root}/artifacts`;
  for (const directory of [workspace, home, artifacts]) mkdirSync(directory);
  writeFiles(workspace, options.files ?? {});
  let count = 0;

  async function task(
    task: StepTask,
    overrides?: Partial<StepRequest>,
    signal = new AbortController().signal,
  ): Promise<TestRun> {
    const request: StepRequest = {
      version: 1,
      task,
      contexts: { github: {}, inputs: {}, vars: {}, needs: {}, matrix: null, strategy: {}, ...options.contexts },
      literal: { matrix: [], inputs: [] },
      env: [],
      defaults: {},
      jobStatus: "success",
      steps: {},
      secrets: {},
      labels: ["ubuntu-latest"],
      ...options.request,
      ...overrides,
    };
    writeFiles(root, { outputs: "", summary: "" });
    const env = {
      PATH: process.env.PATH,
      HOME: home,
      GITHUB_WORKSPACE: workspace,
      KRUNTIME_ARTIFACTS_DIR: artifacts,
      KRUNTIME_OUTPUTS: `${root}/outputs`,
      KRUNTIME_STEP_SUMMARY: `${root}/summary`,
      KRUNTIME_ENV: `${root}/env`,
      KRUNTIME_PATH: `${root}/path`,
      ...options.env,
    };
    const chunks: Buffer[] = [];
    const code = await runTask(request, env, (_, data) => chunks.push(Buffer.from(data)), signal);
    const written = parseEnvironmentFile(readFileSync(env.KRUNTIME_OUTPUTS, "utf8"), "KRUNTIME_OUTPUTS");
    const { [resultOutput]: result = "{}", ...outputs } = Object.fromEntries(written);
    const summary = readFileSync(env.KRUNTIME_STEP_SUMMARY, "utf8");
    return { code, log: Buffer.concat(chunks).toString(), outputs, result: JSON.parse(result), summary };
  }

  return {
    root,
    workspace,
    home,
    artifacts,
    task,
    step: (step, request) => task({ phase: "main", key: step.id ?? `step-${++count}`, step }, request),
    complete: (outputs = {}) => task({ phase: "complete", outputs }),
  };
}
