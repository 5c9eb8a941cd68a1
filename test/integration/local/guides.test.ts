/** Runs the commands of the quick start and the examples as processes, and checks their output. */
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { withBucket } from "#test/support/s3/example.ts";
import { startVersitygw } from "#test/support/s3/versitygw.ts";
import { PageShell, parsePage } from "#test/support/task-page.ts";
import { exampleRepository, startGitServer, withRepository } from "../support/git-server.ts";
import { krt, root, workDirectory } from "../support/krt.ts";

let directory = "";

beforeAll(async () => {
  directory = await workDirectory();
});

afterAll(() => rm(directory, { recursive: true, force: true }));

test("the quick start", async () => {
  const steps = parsePage(await readFile(join(root, "docs/getting-started/quick-start.md"), "utf8"));
  const first = steps.find((step) => step.kind === "commands");
  expect(first?.script).toContain("krt run -- echo hello");
  await using shell = await PageShell.open({}, { XDG_STATE_HOME: directory });
  try {
    await shell.follow(steps);
  } finally {
    await shell.run("if krt local status; then krt local down --force; fi");
  }
});

/** The expected output of each example. */
const examples: Record<string, readonly RegExp[]> = {
  "run-bash": [/^hello \| Hello, world, from Run hello$/m, /^✔ hello {2}Succeeded/m],
  "run-python": [/^primes \| 25 primes below 100$/m, /^✔ primes {2}Succeeded .*\n {3}largest = 97$/m],
  retry: [
    /^flaky Pending BackingOff: attempt 1 of 3 failed \(ExitNonZero/m,
    /^flaky \| attempt 3 reached the service$/m,
    /^✔ flaky {2}Succeeded .* attempt 3$/m,
  ],
  timeout: [
    /^patient Pending BackingOff: attempt 1 of 2 failed \(Timeout/m,
    /^patient \| attempt 2 was quick$/m,
    /^✔ patient {2}Succeeded .* attempt 2$/m,
  ],
  // The output of a short Run can appear before its Running phase is reported.
  affinity: [
    /^noisy \| done with the noise$[\s\S]*^quiet Running$/m,
    /^noisy \| done with the noise$[\s\S]*^quiet \| now it is calm$/m,
  ],
  secrets: [
    /^report \| Good morning, a password of 28 characters$/m,
    /^report \| this line would show it: \*\*\*$/m,
    /^report \| proxy: none$/m,
    /^✔ report {2}Succeeded/m,
  ],
  "private-repository": [/^build \| built from a private repository$/m, /^✔ build {2}Succeeded/m],
  priority: [
    /^urgent \| first$[\s\S]*^ordinary \| second$[\s\S]*^nightly \| third$/m,
    /^✔ urgent {2}Succeeded/m,
    /^✔ nightly {2}Succeeded/m,
  ],
  outputs: [/^announce\/say \| Released v1\.4\.2$/m, /tag = v1\.4\.2$/m],
  "job-resources": [/Training with 512Mi$/m, /Training with 0\.7Gi$/m],
  "fan-out": [/^report\/say \| The sums are 20 and 25$/m, /^✔ fan-out-\w+ {2}Succeeded .* 3\/3 jobs$/m],
  release: [
    /^test\.1\/check \| size 2, fast, on stable$/m,
    /^build\/approve Suspended WaitsForResume: Which channel should get 1\.4\.2\?$/m,
    /^report\/say \| build success, sum \d+$/m,
    /^report\/say \| published at nowhere$/m,
    /^✔ release {2}Succeeded .* 6\/6 jobs$/m,
  ],
  "retry-inputs": [/^deploy\.1\/deploy \| deployed to south$/m, /^report\/say \| the regions are north and south$/m],
  actions: [
    /^deploy\/approve Suspended WaitsForResume: Which environment do you want to deploy to\?$/m,
    /^deploy\/deploy \| deployed to staging$/m,
    /^tidy\/tidy \| tidied up$/m,
    /^✔ rollout {2}Succeeded .* 3\/3 jobs$/m,
  ],
  "workspace-volume": [/^use \| fetched once$/m, /^✔ fill {2}Succeeded/m, /^✔ use {2}Succeeded/m],
  "workspace-shared": [/^reader \| written by writer$/m, /^✔ writer {2}Succeeded/m, /^✔ reader {2}Succeeded/m],
  artifacts: [
    /^publish\/upload \| <h1>Hello<\/h1>$/m,
    /^publish\/upload \| spelling is fine$/m,
    /^✔ site-\w+ {2}Succeeded .* 4\/4 jobs$/m,
  ],
  schedule: [/^backup\/dump \| backed up staging$/m],
  "s3-artifacts": [/^download\/read \| stored in the bucket$/m],
  "data-sharing": [/^deploy\/verify-artifact \| artifact verified$/m, /dist\.tgz {2}\d+ B$/m],
};

/** Copies an example with the edit that a reader would make, and returns the directory of the copy. */
async function editedExample(name: string, file: string, edit: (text: string) => string): Promise<string> {
  const text = await readFile(join(root, "examples", name, file), "utf8");
  await mkdir(join(directory, name));
  await writeFile(join(directory, name, file), edit(text));
  return join(directory, name);
}

/**
 * Examples that `krt local run` cannot run. test/e2e/examples.test.ts runs all of them, and tasks.test.ts the last two.
 */
const forClusters = ["workspace-permissions", "session", "function"];

/** Examples with several commands, which test/support/NAME-example.ts performs. */
const withScenarios = ["revenue", "sensors"];

test.each(Object.entries(examples))("example %s", async (name, texts) => {
  await using server = name === "private-repository" ? await startGitServer(exampleRepository) : undefined;
  await using s3 = name === "s3-artifacts" ? await startVersitygw() : undefined;
  let example = `examples/${name}`;
  if (server) example = await editedExample(name, "run.yaml", (text) => withRepository(text, server));
  if (s3) example = await editedExample(name, "workflow.yaml", (text) => withBucket(text, s3));

  const { code, out, err, left } = await krt(["local", "run", example, "--follow"]);
  expect({ code, err, left }, out).toEqual({ code: 0, err: "", left: { directories: [], processes: [] } });
  for (const text of texts) expect(out).toMatch(text);
});

test("every example is tested, is listed in the index, and starts with a comment", async () => {
  const entries = await readdir(join(root, "examples"), { withFileTypes: true });
  const names = entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
  expect(names.sort()).toEqual([...Object.keys(examples), ...forClusters, ...withScenarios].sort());
  const index = await readFile(join(root, "examples/README.md"), "utf8");
  for (const name of names) {
    expect(index).toContain(`](${name}/`);
    const files = (await readdir(join(root, "examples", name))).filter((file) => file.endsWith(".yaml"));
    const [first = ""] = files.sort();
    const text = await readFile(join(root, "examples", name, first), "utf8");
    expect(text).toMatch(/^# \S/);
    // The data-sharing workflow is copied unchanged from the specification, so only its Runtime has a comment.
    if (name !== "data-sharing" && Object.hasOwn(examples, name))
      expect(text).toContain(`#   npx --no -- krt local run examples/${name} --follow\n`);
  }
});
