import { expect, test } from "vitest";
import type { Run, RunSpec } from "../kinds/run.ts";
import { validateCreate, validateUpdate } from "./index.ts";

const run = (spec: Partial<RunSpec>): Run => ({
  metadata: { uid: "uid", name: "a" },
  spec: { runtime: "bash", source: { inline: "true" }, ...spec },
});

const ref = {
  name: "a",
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: "runs/u/artifacts/a" } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
} as const;
const inputs = (...paths: string[]) => ({ artifactInputs: paths.map((path) => ({ ref, path })) });

type Selector = NonNullable<
  NonNullable<NonNullable<RunSpec["affinity"]>["runAffinity"]>["requiredDuringSchedulingIgnoredDuringExecution"]
>[number]["labelSelector"];
const near = (labelSelector: Selector): Partial<RunSpec> => ({
  affinity: {
    runAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector, topologyKey: "kruntimes.io/runtime-pod" }],
    },
  },
});
const avoid = (labelSelector: Selector): Partial<RunSpec> => ({
  affinity: {
    runAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [
        { weight: 1, runAffinityTerm: { labelSelector, topologyKey: "kruntimes.io/runtime-pod" } },
      ],
    },
  },
});
const selector = "spec.affinity.runAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector";

/** Each case lists the rejected paths. An empty list means that the Run is valid. */
const cases: Record<string, { spec: Partial<RunSpec>; rejected: string[] }> = {
  "a plain script": { spec: {}, rejected: [] },
  "ordinary variables": {
    spec: {
      env: [
        { name: "A", value: "1" },
        { name: "HOMEPAGE", value: "x" },
      ],
    },
    rejected: [],
  },
  "a reserved variable": { spec: { env: [{ name: "A" }, { name: "KRUNTIME_X" }] }, rejected: ["spec.env[1].name"] },
  "HOME and TMPDIR are inside the workspace": {
    spec: { env: [{ name: "HOME" }, { name: "TMPDIR" }] },
    rejected: ["spec.env[0].name", "spec.env[1].name"],
  },
  "whole amounts": { spec: { resources: { requests: { runs: 2, gpu: "1", "example.com/gpu": 1 } } }, rejected: [] },
  "a fractional slot": {
    spec: { resources: { requests: { gpu: "500m" } } },
    rejected: ["spec.resources.requests.gpu"],
  },
  "a negative amount": { spec: { resources: { requests: { gpu: -1 } } }, rejected: ["spec.resources.requests.gpu"] },
  "zero slots": { spec: { resources: { requests: { runs: 0 } } }, rejected: ["spec.resources.requests.runs"] },
  "a resource without a name": {
    spec: { resources: { requests: { "a b": 1 } } },
    rejected: ["spec.resources.requests[a b]"],
  },
  "a timeout": { spec: { timeout: "1h30m" }, rejected: [] },
  "a zero timeout": { spec: { timeout: "0s" }, rejected: ["spec.timeout"] },
  "a timeout of decades": { spec: { timeout: "900000h" }, rejected: ["spec.timeout"] },
  "a timeout without unit": { spec: { timeout: "90" }, rejected: ["spec.timeout"] },
  "no delay between attempts": { spec: { retryPolicy: { maxAttempts: 2, backoff: "0s" } }, rejected: [] },
  "an initial backoff above the maximum": {
    spec: { retryPolicy: { maxAttempts: 2, backoff: "2m" } },
    rejected: ["spec.retryPolicy.backoff"],
  },
  "inputs beside each other": { spec: inputs("a", "b/c", "b/d", "ab"), rejected: [] },
  "two inputs with the same path": { spec: inputs("a", "a"), rejected: ["spec.artifactInputs[1].path"] },
  "an input below another": { spec: inputs("a", "a/b"), rejected: ["spec.artifactInputs[1].path"] },
  "an input above another": { spec: inputs("a/b", "c", "a"), rejected: ["spec.artifactInputs[2].path"] },
  "an input in the reserved directory": { spec: inputs(".kruntimes/x"), rejected: ["spec.artifactInputs[0].path"] },
  "the reserved directory further down": { spec: inputs("x/.kruntimes"), rejected: ["spec.artifactInputs[0].path"] },
  "the reserved directory in a different case": {
    spec: inputs(".KRuntimes/x"),
    rejected: ["spec.artifactInputs[0].path"],
  },
  "an input with a parent segment": { spec: inputs("a/../../b"), rejected: ["spec.artifactInputs[0].path"] },
  "an absolute input": { spec: inputs("/etc/passwd"), rejected: ["spec.artifactInputs[0].path"] },
  "an input with a newline": { spec: inputs("a\nb"), rejected: ["spec.artifactInputs[0].path"] },
  "a name beyond 255 bytes": { spec: inputs("é".repeat(128)), rejected: ["spec.artifactInputs[0].path"] },
  "hidden files are fine": { spec: inputs(".cache/x", "..data", "a..b"), rejected: [] },
  "an entrypoint in the reserved directory": {
    spec: { source: { repoURL: "https://example.com/r" }, mode: { task: { entrypoint: ".kruntimes/x" } } },
    rejected: ["spec.mode.task.entrypoint"],
  },
  "repositories over https and ssh": {
    spec: { source: { repoURL: "https://git.example.com/a/b.git", commitSHA: "feature/x@2" } },
    rejected: [],
  },
  "a repository with a user": {
    spec: { source: { repoURL: "ssh://git@example.com:22/a", credentialsSecretName: "key" } },
    rejected: [],
  },
  "a repository in scp syntax": {
    spec: { source: { repoURL: "git@example.com:a/b.git", credentialsSecretName: "key" } },
    rejected: [],
  },
  "a repository over ssh without a key": {
    spec: { source: { repoURL: "ssh://git@example.com/a" } },
    rejected: ["spec.source.credentialsSecretName"],
  },
  "a repository in scp syntax without a key": {
    spec: { source: { repoURL: "git@example.com:a/b.git" } },
    rejected: ["spec.source.credentialsSecretName"],
  },
  "a private repository over https": {
    spec: { source: { repoURL: "https://example.com/a", credentialsSecretName: "token" } },
    rejected: [],
  },
  "variables from Secrets and ConfigMaps": {
    spec: {
      env: [
        { name: "A", valueFrom: { secretKeyRef: { name: "s", key: "k" } } },
        { name: "B", valueFrom: { configMapKeyRef: { name: "c", key: "k", optional: true } } },
      ],
    },
    rejected: [],
  },
  "a token in the address": {
    spec: { source: { repoURL: "https://ghp_token@example.com/a" } },
    rejected: ["spec.source.repoURL"],
  },
  "a password in the address": {
    spec: { source: { repoURL: "https://me:secret@example.com/a" } },
    rejected: ["spec.source.repoURL"],
  },
  "a repository without encryption": {
    spec: { source: { repoURL: "http://example.com/a" } },
    rejected: ["spec.source.repoURL"],
  },
  "a file of the Pod": { spec: { source: { repoURL: "file:///etc" } }, rejected: ["spec.source.repoURL"] },
  "a helper program as address": { spec: { source: { repoURL: "ext::sh -c id" } }, rejected: ["spec.source.repoURL"] },
  "an option as address": { spec: { source: { repoURL: "--upload-pack=id" } }, rejected: ["spec.source.repoURL"] },
  "an option as commit": {
    spec: { source: { repoURL: "https://example.com/a", commitSHA: "--output=x" } },
    rejected: ["spec.source.commitSHA"],
  },
  "a range as commit": {
    spec: { source: { repoURL: "https://example.com/a", commitSHA: "a..b" } },
    rejected: ["spec.source.commitSHA"],
  },
  "a refspec as commit": {
    spec: { source: { repoURL: "https://example.com/a", commitSHA: "a:b" } },
    rejected: ["spec.source.commitSHA"],
  },
  "a selector": { spec: near({ matchLabels: { app: "a" } }), rejected: [] },
  "an empty selector": { spec: near({}), rejected: [selector] },
  "an empty selector with empty members": {
    spec: near({ matchLabels: {}, matchExpressions: [] }),
    rejected: [selector],
  },
  "an empty preference": {
    spec: avoid({}),
    rejected: [
      "spec.affinity.runAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].runAffinityTerm.labelSelector",
    ],
  },
  "In without values": {
    spec: near({ matchExpressions: [{ key: "a", operator: "In" }] }),
    rejected: [`${selector}.matchExpressions[0].values`],
  },
  "Exists with values": {
    spec: near({ matchExpressions: [{ key: "a", operator: "Exists", values: ["x"] }] }),
    rejected: [`${selector}.matchExpressions[0].values`],
  },
  "a key that no label has": {
    spec: near({ matchExpressions: [{ key: "a b", operator: "Exists" }] }),
    rejected: [`${selector}.matchExpressions[0].key`],
  },
  "a value that no label has": {
    spec: near({ matchLabels: { app: "a b" } }),
    rejected: [`${selector}.matchLabels[app]`],
  },
  "a function": {
    spec: {
      mode: { function: { handler: "pkg/a.b", callTimeout: "1m", workerMemory: "256Mi" } },
      source: { inline: "x", inlinePath: "pkg/a.py" },
    },
    rejected: [],
  },
  "a function that cannot be found, waits too long and has no memory": {
    spec: {
      mode: { function: { handler: "handle", callTimeout: "2h", workerMemory: "0" } },
      source: { inline: "x", inlinePath: "a.py" },
    },
    rejected: ["spec.mode.function.handler", "spec.mode.function.callTimeout", "spec.mode.function.workerMemory"],
  },
  "a spec beyond 512 KiB": {
    spec: { env: Array.from({ length: 20 }, (_, index) => ({ name: `V${index}`, value: "x".repeat(30_000) })) },
    rejected: ["spec"],
  },
};

test("a spec that is nested too deeply is rejected before any rule walks it", () => {
  let value: unknown = 1;
  for (let level = 0; level < 100_000; level++) value = level % 2 === 0 ? [value] : { a: value };
  const deep = { ...run({}), spec: { ...run({}).spec, affinity: value } } as Run;
  const rejected = [{ path: "spec", message: expect.stringContaining("levels deep") }];
  expect(validateCreate("Run", deep)).toMatchObject(rejected);
  expect(validateUpdate("Run", run({}), deep)).toMatchObject(rejected);
});

test.each(Object.entries(cases))("%s", (_, { spec, rejected }) => {
  const errors = validateCreate("Run", run(spec));
  expect(errors.map((error) => error.path)).toEqual(rejected);
  for (const error of errors) {
    expect(error.message).toMatch(/[^.]$/);
    expect(error.advice).toMatch(/^[A-Z].*\.$/s);
  }
});

test("a Run that predates a rule can still be cancelled, but cannot gain new errors", () => {
  const old = run({ env: [{ name: "HOME", value: "/x" }] });
  const cancelled = { ...old, spec: { ...old.spec, termination: { mode: "Immediate" as const } } };
  expect(validateUpdate("Run", old, cancelled)).toEqual([]);
  const withNewError = { ...old, spec: { ...old.spec, isolation: "Pod" as const, workspace: { name: "w" } } };
  expect(validateUpdate("Run", old, withNewError).map((error) => error.path)).toEqual(["spec.isolation"]);
  expect(validateUpdate("Run", old, { ...old, metadata: { uid: "uid", name: "a", finalizers: [] } })).toEqual([]);
});
