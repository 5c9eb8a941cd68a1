import { mkdirSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { lockState } from "#apiserver/sqlite/lock.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { NoClusterError } from "#sdk/cluster/connection.ts";
import { folderOf } from "#test/support/folders.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { runCommand } from "../main.ts";
import { createProgram } from "../program.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { hintFor } from "./hints.ts";

const names = ["a.py", "./a.sh", "ci.yaml", "my data.csv", "data.csv", "in.json", "docker/", "//host/share/a.txt"];
const files = fakeFiles(Object.fromEntries(names.map((name) => [name, "x"])));
const noCluster = new NoClusterError("no cluster is configured", "");

/** Runs a command whose cluster fails with `cause`, and returns its hint. */
async function hintOf(line: string, overrides: Partial<Environment> = {}, cause: Error = noCluster) {
  const { env, err } = fakeEnvironment(files);
  const connect = () => Promise.reject(new CliError("failed", { cause }));
  expect(await runCommand(line.split(" "), { ...env, connect, ...overrides })).toBe(2);
  return /^Hint: (.*)\n$/m.exec(err.text)?.[1];
}

test.each([
  ["workflow run ci.yaml", "pass it as `-f ci.yaml`"],
  ["-n team wf run -f in.json ci.yaml", "pass it as `-f ci.yaml`"],
  ["workflow run in.json ci.yaml", "pass it as `-f in.json`"],
  ["function call greet in.json", "pass it as `--file in.json`"],
  ["session run-code lab a.py", "pass it as `-f a.py`"],
  ["ci.yaml", "`krt workflow run -f ci.yaml`"],
  ["a.py", "`krt run -r python --file a.py`"],
  ["run -f a.py", "Use --file instead of -f."],
  ["map -f a.py", "Use --file instead of -f."],
  ["workflow run --file ci.yaml", "Use -f instead of --file."],
  ["workflow lint -f ci.yaml", "as an argument, without -f."],
  ["function deploy --file a.py", "as an argument, without --file."],
])("krt %s gets a hint about how to pass the file", async (line, want) => {
  expect(await hintOf(line)).toContain(want);
});

test.each(["workflow run release", "workflow run -f ci.yaml --no-such", "function call a.py", "docker", "list -f"])(
  "krt %s gets no hint",
  async (line) => {
    expect(await hintOf(line)).toBeUndefined();
  },
);

test("a Workflow with the name of a local folder gets a hint only if it was not found", async () => {
  const rejected = (code: number, reason: string) => new StatusError(failure(code, reason, "rejected"));
  expect(await hintOf("workflow run docker", {}, rejected(404, "NotFound"))).toContain("`-f docker`");
  expect(await hintOf("workflow run docker", {}, rejected(422, "Invalid"))).toBeUndefined();
});

/** Returns the hint for a remote program that has failed with this output. */
async function remoteHint(argv: readonly string[], stderr: string) {
  const { env } = fakeEnvironment(files);
  const program = createProgram(env, () => {});
  await expect(program.parseAsync(argv, { from: "user" })).rejects.toThrow("no cluster may be started");
  return hintFor(program, { exitCode: 1, error: undefined, stderr }, env);
}

test.each<[string[], string, string]>([
  [["run", "python3", "a.py"], "can't open file '/w/1/a.py': No such file", "`krt run -r python --file a.py`"],
  [["run", "./a.sh"], "StartFailed: ./a.sh was not found", "`krt run -r bash --file ./a.sh`"],
  [["run", "ci.yaml"], "StartFailed: ci.yaml was not found", "`krt workflow run -f ci.yaml`"],
  [["run", "cat", "my data.csv"], "cat: 'my data.csv': No such file", "`krt session cp 'my data.csv' NAME:`"],
  [["run", "cat", "ci.yaml"], "cat: ci.yaml: No such file", "`krt session cp ci.yaml NAME:`"],
  [["run", "ls", "docker"], "ls: cannot access 'docker': No such file", "`krt session cp docker NAME:`"],
  [["map", "wc"], "wc: data.csv: No such file or directory", "data.csv is on this machine"],
  [["session", "exec", "lab", "node a.py"], "Cannot find module '/w/a.py'", "`krt session cp a.py lab:`"],
])("krt %j gets a hint if the Pod lacks a local file", async (argv, stderr, want) => {
  expect(await remoteHint(argv, stderr)).toContain(want);
});

test.each<[string, string[], string]>([
  ["a failure with another cause", ["session", "exec", "lab", "python3 a.py"], 'File "a.py", line 1\nValueError'],
  ["a file that is also missing locally", ["run", "cat", "b.csv"], "cat: b.csv: No such file"],
  ["a missing program with the name of a directory", ["run", "docker"], "docker was not found"],
  ["a network path that the Pod has printed", ["run", "x"], "//host/share/a.txt: No such file"],
])("%s gets no hint", async (_, argv, stderr) => {
  expect(await remoteHint(argv, stderr)).toBeUndefined();
});

test("a running local cluster is suggested only if no cluster was chosen and the default one is unusable", async () => {
  const HOME = `${await folderOf({})}/Ann Smith`;
  const directory = `${HOME}/.local/state/krt`;
  mkdirSync(directory, { recursive: true });
  const variables = { HOME };
  expect(await hintOf("list", { variables })).toBeUndefined();
  onTestFinished(lockState(directory).release);
  const line = `export KUBECONFIG='${directory}/kubeconfig'`;
  expect(await hintOf("list", { variables })).toContain(line);
  expect(await hintOf("list", { variables }, new StatusError(failure(404, "NotFound", "no type")))).toContain(line);
  expect(await hintOf("list", { variables }, new StatusError(failure(403, "Forbidden", "no")))).toBeUndefined();
  expect(await hintOf("--context prod list", { variables })).toBeUndefined();
  expect(await hintOf("list", { variables: { HOME, KUBECONFIG: "other" } })).toBeUndefined();
});
