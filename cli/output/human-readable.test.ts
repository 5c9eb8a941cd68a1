import { expect, test } from "vitest";
import type { KubeObject } from "#api/meta.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { ResourceType } from "#kube/resource.ts";
import { paint } from "#sdk/text.ts";
import { systemClock } from "#system/clock.ts";
import { systemRandom } from "#system/random.ts";
import { runCommand } from "../main.ts";
import { Capture } from "../testing/capture.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";
import { humanReadable } from "./human-readable.ts";

/**
 * Clears the screen, forges a line from kruntimes, hides the following text, and repeats the attempt with a single-byte
 * control code.
 */
const controlSequences = "\u001b[2J\u001b[H\rRun x succeeded\u001b[8m \u009b31m \u202egnp.exe";
// biome-ignore lint/suspicious/noControlCharactersInRegex: the test looks for control characters
const controlPattern = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u202a-\u202e]/;
const namespace = "default";

/** Runs krt against a cluster in which every user-controlled string contains terminal control sequences. */
async function krt(argv: readonly string[], { isTerminal = true } = {}) {
  const api = createApiServer({ crds: platformCrds(), clock: systemClock, random: systemRandom });
  const client = createClient(memoryTransport(api, systemClock));
  const make = async <T extends KubeObject & { status?: unknown }>(resource: ResourceType<T>, object: T) => {
    const created = await client.of(resource).create(object);
    await client.of(resource).update({ ...created, status: object.status }, "status");
  };

  const failed = {
    phase: "Failed",
    reason: "ExitNonZero",
    message: controlSequences,
    exitCode: 1,
    attempt: 1,
  } as const;
  await make(runs, {
    metadata: { uid: "uid", name: "ended", namespace, annotations: { note: controlSequences } },
    spec: {
      runtime: "bash",
      source: { repoURL: `https://git.example/${controlSequences}` },
      mode: { task: { entrypoint: "x", args: [controlSequences] } },
      termination: { mode: "Immediate", message: controlSequences },
    },
    status: { ...failed, outputs: { a: controlSequences } },
  });
  await make(runs, {
    metadata: { uid: "uid", name: "cut", namespace },
    spec: { runtime: "bash", source: { inline: "true" } },
    status: { phase: "Failed", reason: "SourceFailed", message: controlSequences },
  });
  await make(workflowRuns, {
    metadata: { uid: "uid", name: "flow", namespace },
    spec: { workflowRef: { name: "ci" } },
    status: { phase: "Failed", message: controlSequences, jobs: {} },
  });
  const out = new Capture({ isTerminal });
  const err = new Capture({ isTerminal });
  const gateway = () => Promise.reject(new Error("there is none"));
  const credentials = async () => ({ headers: {} });
  const connect = async () => ({
    client,
    server: "https://here",
    namespace,
    gateway,
    credentials,
    close: async () => {},
  });
  const env = { ...fakeEnvironment().env, out, err, connect, clock: systemClock, random: systemRandom };
  const code = await runCommand(argv, env);
  return { code, out: out.text, err: err.text };
}

test.each([
  "wait ended cut",
  "describe ended cut",
  "get ended -o yaml",
  "get ended -o json",
  "get ended -o jsonpath={.status.message}",
  "workflow get flow",
  `get ${controlSequences.replaceAll(" ", "")}`,
])("untrusted text cannot control the terminal in krt %j", async (line) => {
  const { out, err } = await krt(line.split(" "));
  expect(out + err).not.toMatch(controlPattern);
  // YAML has a shorter escape for it.
  expect(out + err).toMatch(/\\(u001b|e)\[2J/);
});

test("machine-readable output is written byte for byte", async () => {
  const argv = ["get", "ended", "-o", "jsonpath={.status.message}"];
  expect((await krt(argv, { isTerminal: false })).out.trimEnd()).toBe(controlSequences);
  const { out } = await krt(["get", "ended", "-o", "json"], { isTerminal: false });
  expect(JSON.parse(out).status.message).toBe(controlSequences);
});

test("krt's colors are kept when enabled, and colors in untrusted text never are", () => {
  const text = `${paint("ok", "green")}\t\u001b[7mreversed\n`;
  for (const [color, expected] of [
    [true, `${paint("ok", "green")}\t\\u001b[7mreversed\n`],
    [false, "\\u001b[32mok\\u001b[0m\t\\u001b[7mreversed\n"],
  ] as const) {
    const stream = new Capture({ color });
    humanReadable(stream).write(text);
    expect(stream.text).toBe(expected);
  }
});
