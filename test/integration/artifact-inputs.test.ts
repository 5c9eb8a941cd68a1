/** Tests artifact inputs of standalone Runs, with real agents, programs and files. */
import { createHash } from "node:crypto";
import { cp, mkdir, rm, writeFile } from "node:fs/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run, RunStatus } from "#api/kinds/run.ts";
import { persistentWorkspaces, runs, runtimes } from "#api/resources.ts";
import { namespaces, persistentVolumeClaims } from "#kube/builtin.ts";
import { tarGz } from "#runtime/artifacts/testing/archives.ts";
import { bashRun, bashRuntime, claim, defaultRuntime, namespace, TestCluster } from "./support/cluster.ts";
import { until } from "./support/until.ts";

let cluster: TestCluster;
const refs = new Map<string, ArtifactRef>();

beforeAll(async () => {
  cluster = await TestCluster.start();
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(persistentVolumeClaims, { ...claim, metadata: { name: "other", namespace } });
  await cluster.create(runtimes, defaultRuntime());
  await cluster.create(
    runtimes,
    bashRuntime({ artifactStore: { driver: "Filesystem", filesystem: { volumeClaimName: "other" } } }, "elsewhere"),
  );
  const { artifactStore: _, ...storeless } = bashRuntime().spec;
  await cluster.create(runtimes, { metadata: { name: "storeless", namespace }, spec: { ...storeless, replicas: 0 } });
  await cluster.ready("bash", 1);
  const created = await cluster.create(
    runs,
    bashRun(
      "producer",
      `cd "$KRUNTIME_ARTIFACTS_DIR" && echo one > file && mkdir -p tree/deep && echo two > tree/deep/leaf &&
       echo '#!/bin/sh' > tree/tool && chmod +x tree/tool && echo gone > vanished && echo plain > damaged`,
    ),
  );
  expect(created.metadata.uid).toBeDefined();
  const { status } = await cluster.finished("producer");
  for (const ref of status?.artifactRefs ?? []) refs.set(ref.name, ref);
  expect([...refs.keys()].sort()).toEqual(["damaged", "file", "tree", "vanished"]);
});
afterAll(() => cluster?.stop());

const ref = (name: string): ArtifactRef => {
  const found = refs.get(name);
  if (found === undefined) throw new Error(`there is no artifact ${name}`);
  return found;
};

/** Returns the artifact's path on this machine. */
const stored = ({ location }: ArtifactRef) =>
  `${cluster.directory}/claims/${namespace}/artifacts/${location.filesystem?.path}`;

const input = (name: string, path: string, change: Partial<ArtifactRef> = {}) => ({
  ref: { ...ref(name), ...change },
  path,
});

async function outcome(name: string, script: string, spec: Partial<Run["spec"]>): Promise<RunStatus | undefined> {
  await cluster.create(runs, bashRun(name, script, spec));
  return (await cluster.finished(name)).status;
}

test("files, directories and executables are in place before the program starts", async () => {
  const script = `test "$(cat in/one.txt)" = one && test "$(cat src/deep/leaf)" = two && test -x src/tool && test ! -x in/one.txt`;
  const status = await outcome("consumer", script, {
    artifactInputs: [input("file", "in/one.txt"), input("tree", "src")],
  });
  expect(status).toMatchObject({ phase: "Succeeded" });
});

const digest = (bytes: Uint8Array) => `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

const rejectedCases: Record<string, { inputs: () => Promise<Run["spec"]["artifactInputs"]>; expectedMessage: RegExp }> =
  {
    "a wrong digest": {
      inputs: async () => [input("file", "x", { digest: `sha256:${"0".repeat(64)}` })],
      expectedMessage:
        /spec\.artifactInputs\[0\] \("file" to "x"\): the downloaded data has digest sha256:[0-9a-f]{64}, but the expected digest is/,
    },
    "bytes that were changed since": {
      inputs: async () => {
        await writeFile(stored(ref("damaged")), "PLAIN\n");
        return [input("file", "ok"), input("damaged", "x")];
      },
      expectedMessage: /spec\.artifactInputs\[1\] \("damaged" to "x"\): the downloaded data has digest/,
    },
    "an object that has vanished": {
      inputs: async () => {
        await rm(stored(ref("vanished")));
        return [input("vanished", "x")];
      },
      expectedMessage:
        /nothing is stored at runs\/.*\/artifacts\/vanished; the Run that produced the artifact may have been deleted/,
    },
    "an archive with a way out": {
      inputs: async () => {
        const bytes = tarGz({ path: "../escaped", content: "x" });
        await writeFile(stored(ref("tree")), bytes);
        return [input("tree", "x", { digest: digest(bytes), sizeBytes: bytes.length })];
      },
      expectedMessage: /segment "\.\."/,
    },
    "an archive with a link": {
      inputs: async () => {
        const bytes = tarGz({ path: "link", type: "SymbolicLink", linkpath: "/etc/passwd" });
        await writeFile(stored(ref("tree")), bytes);
        return [input("tree", "x", { digest: digest(bytes), sizeBytes: bytes.length })];
      },
      expectedMessage: /link/,
    },
  };

test.each(Object.entries(rejectedCases))(
  "%s permanently fails the Run before its program starts",
  async (what, testCase) => {
    const name = `no-${what.replaceAll(" ", "-")}`.slice(0, 60);
    const artifactInputs = (await testCase.inputs()) ?? [];
    const status = await outcome(name, "true", { artifactInputs, retryPolicy: { maxAttempts: 3 } });
    expect(status).toMatchObject({ phase: "Failed", reason: "ArtifactInputFailed", attempt: 1 });
    expect(status).not.toHaveProperty("exitCode");
    expect(status?.message).toMatch(testCase.expectedMessage);
  },
);

test("a location outside the store is rejected at creation", async () => {
  const location = { filesystem: { path: "runs/../../../token", volumeClaimName: "artifacts" } };
  const creating = cluster.create(runs, bashRun("out", "true", { artifactInputs: [input("file", "x", { location })] }));
  await expect(creating).rejects.toThrow("spec.artifactInputs[0].ref.location.filesystem.path: Invalid value");
});

test("an existing destination is kept, unless it is identical or from an earlier attempt of the step", async () => {
  await cluster.create(persistentWorkspaces, { metadata: { name: "shared", namespace }, spec: { runtime: "bash" } });
  const workspace = { name: "shared" };
  const first = await outcome("writes", "echo mine > taken; echo one > same; mkdir dir; echo two > dir/x", {
    workspace,
  });
  expect(first).toMatchObject({ phase: "Succeeded" });
  const taken = await outcome("taken", "true", { workspace, artifactInputs: [input("file", "taken")] });
  expect(taken).toMatchObject({ phase: "Failed", reason: "ArtifactInputFailed" });
  expect(taken?.message).toContain("a file with different content already exists; choose another path");
  const dir = await outcome("dir", "true", { workspace, artifactInputs: [input("file", "dir")] });
  expect(dir?.message).toContain("a directory with different content already exists");
  const same = await outcome("same", "test $(cat taken) = mine", {
    workspace,
    artifactInputs: [input("file", "same")],
  });
  expect(same).toMatchObject({ phase: "Succeeded" });
  // The first attempt modifies its staged input, and the second attempt gets a fresh copy.
  const script = 'test $(cat staged) = one || exit 1; echo changed > staged; test "$KRUNTIME_ATTEMPT" = 2';
  const retried = await outcome("retried", script, {
    workspace,
    artifactInputs: [input("file", "staged")],
    retryPolicy: { maxAttempts: 2, backoff: "0s" },
  });
  expect(retried).toMatchObject({ phase: "Succeeded", attempt: 2 });
});

test("a store that the Runtime lacks is detected before the Run is created", async () => {
  const of = (runtime: string) =>
    cluster.create(runs, bashRun(`on-${runtime}`, "true", { runtime, artifactInputs: [input("file", "x")] }));
  await expect(of("elsewhere")).rejects.toThrow(
    'spec.artifactInputs[0].ref: Forbidden: artifact file cannot be read: the artifact is in claim artifacts, while Runtime "elsewhere" uses claim other.',
  );
  await expect(of("storeless")).rejects.toThrow('Runtime "storeless" has no artifactStore');
});

test("an artifact from another namespace is rejected, even if both stores are on one volume", async () => {
  const otherNamespace = "theirs";
  await cluster.create(namespaces, { metadata: { name: otherNamespace } });
  const inOtherNamespace = <T extends { metadata: object }>(object: T): T => ({
    ...object,
    metadata: { ...object.metadata, namespace: otherNamespace },
  });
  await cluster.create(persistentVolumeClaims, inOtherNamespace(claim));
  // Their claim uses the same volume, so it contains this namespace's data with its owner marker.
  const { location } = ref("file");
  const path = location.filesystem?.path ?? "";
  const [, uid] = path.split("/");
  const from = `${cluster.directory}/claims/${namespace}/artifacts/runs/${uid}`;
  await mkdir(`${cluster.directory}/claims/${otherNamespace}/artifacts/runs`, { recursive: true });
  await cp(from, `${cluster.directory}/claims/${otherNamespace}/artifacts/runs/${uid}`, { recursive: true });
  await cluster.create(runtimes, inOtherNamespace(bashRuntime()));
  await cluster.create(runs, inOtherNamespace(bashRun("thief", "true", { artifactInputs: [input("file", "x")] })));
  const at = { name: "thief", namespace: otherNamespace };
  const { status } = await until(cluster.client, runs, at, (run) => run.status?.completionTime !== undefined, 60_000);
  expect(status).toMatchObject({ phase: "Failed", reason: "ArtifactInputFailed" });
  expect(status?.message).toContain("belong to another cluster or namespace, and cannot be read from this namespace");
});
