import { expect, test } from "vitest";
import { runCommand } from "../main.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { joined, runtime } from "../testing/manifests.ts";

/**
 * Lints a Workflow with the given lines in its spec, job and step. Returns each problem, starting at its field path.
 */
async function lintWith({ spec = "", job = "", step = "" }: { spec?: string; job?: string; step?: string }) {
  const indented = (text: string, by: number) =>
    text
      .split("\n")
      .map((line) => `${" ".repeat(by)}${line}`)
      .join("\n");
  const text = `apiVersion: kruntimes.io/v1alpha1
kind: Workflow
metadata: {name: ci}
spec:
${indented(spec, 2)}
  jobs:
    before: {runs-on: bash, steps: [{name: s, run: x}]}
    build:
      ${job.includes("runs-on") || job.includes("uses:") ? "" : "runs-on: bash"}
${indented(job, 6)}
      ${job.includes("uses:") ? "" : `steps:\n        - ${step.includes("name:") ? "" : "name: a\n          "}${step.includes("uses:") ? "" : "run: x"}\n${indented(step, 10)}`}
`;
  const { env, out, err } = fakeEnvironment(fakeFiles({ "ci.yaml": joined(runtime, text) }));
  const code = await runCommand(["workflow", "lint", "ci.yaml"], env);
  const lines = out.text.split("\n").filter((line) => /^ci\.yaml:/.test(line) && !line.includes(": warning: "));
  return { code, messages: lines.map((line) => line.replace(/^ci\.yaml:\d+:\d+: Workflow ci: /, "")), err: err.text };
}

/** Syntax that users bring from GitHub Actions, with fragments of the expected messages. */
const githubIdioms: Record<string, [snippets: Parameters<typeof lintWith>[0], messages: RegExp]> = {
  on: [{ spec: "on: [push]" }, /^spec\.on\.push: .*create a WorkflowRun/],
  permissions: [{ spec: "permissions: {contents: read}" }, /^spec\.permissions: not supported\. .*set its identity/],
  "permissions of a job": [{ job: "permissions: write-all" }, /build\.permissions: not supported/],
  "labels of runners": [
    { job: "runs-on: [self-hosted, linux]" },
    /build\.runs-on: must be a string, but is a list\. Specify the name of one Runtime/,
  ],
  "a group of runners": [{ job: "runs-on: {group: x}" }, /build\.runs-on\.group: unknown field/],
  environment: [{ job: "environment: production" }, /build\.environment: not supported\. .*suspend/],
  snapshot: [{ job: "snapshot: x" }, /build\.snapshot: not supported/],
  "secrets: inherit": [{ job: "uses: other\nsecrets: inherit" }, /build\.secrets: not supported\. .*all secrets/],
  "fail_fast in another spelling": [
    { job: "strategy: {fail_fast: true, matrix: {a: [1]}}" },
    /strategy\.fail_fast: unknown field\. Did you mean fail-fast\?/,
  ],
  runsOn: [{ job: "runsOn: bash" }, /build\.runsOn: unknown field/],
  continue_on_error: [
    { step: "continue_on_error: true" },
    /continue_on_error: unknown field\. Did you mean continue-on-error\?/,
  ],
  "a context of GitHub": [
    { step: "env: {SHA: '${{ github.sha }}'}" },
    /env\.SHA: unknown name "github"\. Use run\.name/,
  ],
  "a secret in a string": [
    { step: "env: {TOKEN: 'Bearer ${{ secrets.TOKEN }}'}" },
    /env\.TOKEN: unknown name "secrets"\. Pass the secret unchanged/,
  ],
  "a variable of the repository": [{ step: "env: {A: '${{ vars.A }}'}" }, /env\.A: unknown name "vars"/],
  "the machine": [{ step: "env: {A: '${{ runner.os }}'}" }, /env\.A: unknown name "runner"/],
  hashFiles: [
    { step: "env: {A: \"${{ hashFiles('a') }}\"}" },
    /env\.A: hashFiles\(\) is only available in the inputs of a built-in action.*sha256sum/,
  ],
};

test.each(Object.entries(githubIdioms))("%s", async (_, [snippets, messages]) => {
  const found = await lintWith(snippets);
  expect(found.messages).toEqual([expect.stringMatching(messages)]);
  expect(found.code).toBe(2);
});

test("syntax that GitHub and kruntimes share is accepted", async () => {
  const found = await lintWith({
    spec: "env: {PORT: 8080}",
    job: "needs: [before]\nif: ${{ !cancelled() }}\nenv: {A: true}",
    step: "if: failure()\nshell: bash\ncontinue-on-error: true",
  });
  expect(found).toMatchObject({ code: 0, messages: [] });
});

test.each([
  { spec: '"on": {workflow_dispatch: {}}' },
  { spec: "name: CI" },
  { spec: "run-name: x" },
  { spec: "concurrency: {group: a, cancel-in-progress: true}" },
  { spec: "defaults: {run: {shell: bash}}" },
  { job: "name: Build" },
  { job: "needs: before" },
  { job: "concurrency: x" },
  { job: "defaults: {run: {working-directory: x}}" },
  { job: "timeout-minutes: 5" },
  { job: "container: {image: node}" },
  { job: "services: {db: {image: postgres}}" },
  { step: "id: x" },
  { step: "name: Run tests" },
  { step: "working-directory: x" },
  { step: "timeout-minutes: 5" },
])("%j is accepted", async (snippets) => {
  expect(await lintWith(snippets)).toMatchObject({ code: 0, messages: [] });
});
