import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { programOf } from "#test/integration/support/entry.ts";
import type { StepRequest } from "#workflows/step-runner/protocol.ts";
import { launch } from "./launch.ts";
import { testJob, writeFiles } from "./testing/job.ts";

const request = (run: string, value = ""): StepRequest => ({
  version: 1,
  task: { phase: "main", key: "step", step: { run } },
  contexts: { github: {}, inputs: { value }, vars: {}, needs: {}, matrix: null, strategy: {} },
  literal: { matrix: [], inputs: [] },
  env: [],
  defaults: {},
  jobStatus: "success",
  steps: {},
  secrets: {},
  labels: [],
});

function start(step: StepRequest, env: Record<string, string>) {
  const { root, home, workspace } = testJob();
  writeFiles(root, { script: launch(step).source.inline });
  return spawnSync(`${root}/script`, {
    cwd: workspace,
    env: { PATH: process.env.PATH, HOME: home, ...env },
    encoding: "utf8",
  });
}

test("the script starts the runner, which returns the step's output and exit code", () => {
  const env = {
    KRUNTIMES_NODE: process.execPath,
    KRUNTIMES_PROGRAM: programOf("kruntimes"),
    KRUNTIMES_KEPT_NODE_PATH: "/kept",
  };
  const step = request('echo "${{ inputs.value }}" $NODE_PATH; seq 100000 >&2; exit 3', "\n# $(exit 9)");
  const { status, stdout, stderr } = start(step, env);
  expect([status, stdout, stderr.split("\n").length]).toEqual([3, "\n# $(exit 9) /kept\n", 100_001]);
}, 30_000);

test("a Pod without the runner explains what the Runtime needs", () => {
  const { status, stdout } = start(request("true"), { KRUNTIMES_PROGRAM: "/nonexistent" });
  expect([status, stdout]).toEqual([127, expect.stringContaining("server.type: Injected")]);
});

test("a request that does not fit into a Run is rejected with advice", () => {
  expect(() => launch(request("é".repeat(140_000)))).toThrow("Move the script into a file");
});
