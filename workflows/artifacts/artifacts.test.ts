import { expect, test } from "vitest";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { ArtifactStoreSpec } from "#api/kinds/runtime-artifact-store.ts";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { JobPlan, StepPlan } from "../plan.ts";
import { checkStores, resolveArtifacts, type StoreOwner, storeMismatch, whyUnreadable } from "./artifacts.ts";

const ref = (name: string, run = "r1"): ArtifactRef => ({
  name,
  driver: "Filesystem",
  type: "File",
  location: { filesystem: { path: `runs/${run}/artifacts/${name}` } },
  sizeBytes: 1,
  digest: `sha256:${"0".repeat(64)}`,
});

const job = (id: string, runsOn: string, artifacts: StepPlan["artifacts"][] = []): JobPlan => ({
  id,
  path: `spec.jobs.${id}`,
  needs: [],
  ancestors: [],
  env: new Map(),
  outputs: new Map(),
  continueOnError: false,
  work: {
    kind: "steps",
    runsOn: { text: runsOn, expressions: [] },
    steps: artifacts.map((stepArtifacts, index) => ({
      name: `s${index}`,
      index,
      path: `spec.jobs.${id}.steps[${index}]`,
      env: new Map(),
      continueOnError: false,
      artifacts: stepArtifacts,
      work: { kind: "run", run: { text: "true", expressions: [] } },
    })),
  },
});

const plain = (text: string) => ({ text, expressions: [] });

const consumer = job("deploy", "bash", [
  [],
  [
    { job: "build", name: plain("dist.tgz"), path: "in/dist.tgz" },
    { job: "build", name: plain("site"), path: "site" },
  ],
  [{ job: "build", name: plain("dist.tgz"), path: "again" }],
]);

test("all artifacts of all steps are resolved before the first Run", () => {
  const jobs: Record<string, JobStatus> = {
    build: { phase: "Succeeded", artifacts: { "dist.tgz": ref("dist.tgz"), site: ref("site") } },
  };
  expect(resolveArtifacts(consumer, jobs, {})).toEqual({
    ok: true,
    inputs: new Map([
      [
        "s1",
        [
          { ref: ref("dist.tgz"), path: "in/dist.tgz" },
          { ref: ref("site"), path: "site" },
        ],
      ],
      ["s2", [{ ref: ref("dist.tgz"), path: "again" }]],
    ]),
  });
});

const missing: Record<string, { jobs: Record<string, JobStatus> | undefined; want: RegExp }> = {
  "the message lists the available artifacts": {
    jobs: { build: { phase: "Succeeded", artifacts: { z: ref("z"), "dist.tgz": ref("dist.tgz") } } },
    want: /^step "s1" needs artifact "site" from job "build", which did not produce it \(available artifacts: dist\.tgz and z\)$/,
  },
  "a producer without artifacts has none": {
    jobs: { build: { phase: "Succeeded" } },
    want: /needs artifact "dist\.tgz" from job "build", which did not produce it \(available artifacts: none\)$/,
  },
  "a member of Object.prototype is not an artifact": {
    jobs: { build: { phase: "Succeeded", artifacts: Object.create({ "dist.tgz": ref("dist.tgz") }) } },
    want: /which did not produce it \(available artifacts: none\)$/,
  },
  "a producer that failed before it stored the artifact": {
    jobs: { build: { phase: "Failed", artifacts: { "dist.tgz": ref("dist.tgz") } } },
    want: /"site" from job "build", which did not succeed \(Failed\) and did not produce it/,
  },
  "a producer that was never observed has none": { jobs: undefined, want: /which did not succeed \(Waiting\)/ },
};

test.each(Object.entries(missing))("missing artifact: %s", (_, { jobs, want }) => {
  expect(resolveArtifacts(consumer, jobs, {})).toEqual({
    ok: false,
    reason: "ArtifactMissing",
    message: expect.stringMatching(want),
  });
});

test.each(["Failed", "Cancelled"] as const)("a job can download by name what a %s job has stored", (phase) => {
  const artifacts = { "dist.tgz": ref("dist.tgz"), site: ref("site") };
  const resolved = resolveArtifacts(consumer, { build: { phase, artifacts } }, {});
  expect(resolved.ok).toBe(true);
  expect(resolved).toEqual(resolveArtifacts(consumer, { build: { phase: "Succeeded", artifacts } }, {}));
});

const claim = (volumeClaimName: string): ArtifactStoreSpec => ({
  driver: "Filesystem",
  filesystem: { volumeClaimName },
});
const bucket = (name: string, more: object = {}): ArtifactStoreSpec => ({
  driver: "S3",
  s3: { bucket: name, ...more },
});
const runtime = (name: string, artifactStore?: ArtifactStoreSpec): StoreOwner => ({
  name,
  spec: artifactStore === undefined ? {} : { artifactStore },
});

const stores: Record<string, { from?: ArtifactStoreSpec; to?: ArtifactStoreSpec; want: RegExp | undefined }> = {
  "one claim": { from: claim("a"), to: claim("a"), want: undefined },
  "two claims": { from: claim("a"), to: claim("b"), want: /different artifact stores: claim a and claim b/ },
  "one bucket": { from: bucket("a"), to: bucket("a"), want: undefined },
  "one bucket with other credentials, region and parts": {
    from: bucket("a", { credentialsSecretName: "x", region: "r", forcePathStyle: true }),
    to: bucket("a", { credentialsSecretName: "y", uploadConcurrency: 3 }),
    want: undefined,
  },
  "one prefix with and without slashes": {
    from: bucket("a", { prefix: "p/" }),
    to: bucket("a", { prefix: "/p" }),
    want: undefined,
  },
  "two buckets": { from: bucket("a"), to: bucket("b"), want: /bucket a and bucket b/ },
  "two prefixes": { from: bucket("a", { prefix: "p" }), to: bucket("a"), want: /bucket a below p and bucket a/ },
  "two servers": {
    from: bucket("a", { endpoint: "https://one/" }),
    to: bucket("a", { endpoint: "https://two" }),
    want: /at https:\/\/one and bucket a at https:\/\/two/,
  },
  "two drivers": { from: claim("a"), to: bucket("a"), want: /claim a and bucket a/ },
  "a producer without a store": { to: claim("a"), want: /^Runtime "one" has no artifactStore/ },
  "a consumer without a store": { from: claim("a"), want: /^Runtime "two" has no artifactStore/ },
};

test.each(Object.entries(stores))("stores: %s", (_, { from, to, want }) => {
  const message = storeMismatch(runtime("one", from), runtime("two", to));
  expect(message).toEqual(want === undefined ? undefined : expect.stringMatching(want));
});

const digest = `sha256:${"0".repeat(64)}`;
const stored = (driver: "Filesystem" | "S3", location: ArtifactRef["location"]): ArtifactRef => ({
  ...{ name: "a", driver, type: "File", location, sizeBytes: 1, digest },
});
const onClaim = (volumeClaimName?: string) =>
  stored("Filesystem", { filesystem: { path: "runs/u/artifacts/a", ...(volumeClaimName && { volumeClaimName }) } });
const inBucket = (name: string) => stored("S3", { s3: { bucket: name, key: "runs/u/artifacts/a" } });

const references: Record<string, { ref: ArtifactRef; to?: ArtifactStoreSpec; want: RegExp | undefined }> = {
  "the same claim": { ref: onClaim("a"), to: claim("a"), want: undefined },
  "a claim that it does not name": { ref: onClaim(), to: claim("a"), want: undefined },
  "another claim": {
    ref: onClaim("a"),
    to: claim("b"),
    want: /^the artifact is in claim a, while Runtime "two" uses claim b$/,
  },
  "the same bucket": { ref: inBucket("a"), to: bucket("a"), want: undefined },
  "another bucket": { ref: inBucket("a"), to: bucket("b"), want: /bucket a, .* bucket b/ },
  "another driver": {
    ref: inBucket("a"),
    to: claim("a"),
    want: /driver S3, while Runtime "two" uses driver Filesystem/,
  },
  "no store": { ref: onClaim("a"), want: /^Runtime "two" has no artifactStore$/ },
};

test.each(Object.entries(references))("an artifact for a Runtime: %s", (_, { ref, to, want }) => {
  const message = whyUnreadable(ref, runtime("two", to));
  expect(message).toEqual(want === undefined ? undefined : expect.stringMatching(want));
});

const plans = new Map([
  ["build", job("build", "builder")],
  ["deploy", consumer],
]);

test("mismatched stores are detected before a Run exists", () => {
  const runtimes = new Map([
    ["builder", runtime("builder", claim("a"))],
    ["bash", runtime("bash", claim("b"))],
  ]);
  expect(checkStores(consumer, runtimes.get("bash"), plans, (name) => runtimes.get(name))).toEqual({
    reason: "ArtifactStoreMismatch",
    message:
      'job "deploy" needs artifacts from job "build", but Runtimes "builder" and "bash" use different artifact stores: claim a and claim b',
  });
});

test("a missing Runtime is not a mismatch, and a job without artifacts needs no store", () => {
  expect(checkStores(consumer, undefined, plans, () => undefined)).toBeUndefined();
  expect(checkStores(job("x", "bash", [[]]), runtime("bash"), plans, (name) => runtime(name))).toBeUndefined();
});

test("one Runtime without a store is a mismatch with itself", () => {
  const same = new Map([["build", job("build", "bash")]]);
  const found = checkStores(consumer, runtime("bash"), same, (name) => runtime(name));
  expect(found?.message).toMatch(/Runtime "bash" has no artifactStore/);
});

test("if the producer's Runtime is unknown, the artifact's location decides", () => {
  const inputs = [[{ ref: onClaim("a"), path: "x" }]];
  expect(checkStores(consumer, runtime("two", claim("b")), new Map(), () => undefined, inputs)?.message).toBe(
    'job "deploy" needs artifact "a", but the artifact is in claim a, while Runtime "two" uses claim b',
  );
});

test("a matrix has the artifacts of its instances, and each name appears once", () => {
  const ref = onClaim("a");
  const of = (artifacts: JobStatus["artifacts"]): JobStatus => ({
    phase: "Succeeded",
    ...(artifacts && { artifacts }),
  });
  const group: JobStatus = { phase: "Succeeded", instances: 2 };
  const consumerJob = job("deploy", "bash", [[{ job: "build", name: plain("a"), path: "a" }]]);
  const from = (one: JobStatus, two: JobStatus) =>
    resolveArtifacts(consumerJob, { build: group, "build.0": one, "build.1": two }, {});
  expect(from(of({ b: ref }), of({ a: ref }))).toMatchObject({ ok: true });
  expect(from(of({ a: ref }), of({ a: ref }))).toMatchObject({
    ok: false,
    reason: "ArtifactAmbiguous",
    message: expect.stringMatching(
      /jobs "build.0" and "build.1" both produced an artifact with that name; .* use jobs.build.instances.\*.artifacts.a$/,
    ),
  });
  expect(from(of({ b: ref }), of(undefined))).toMatchObject({
    reason: "ArtifactMissing",
    message: expect.stringMatching(/\(available artifacts: b\)$/),
  });
});

const collector = (pattern: string) =>
  job("report", "bash", [[{ job: "test", name: plain(pattern), isPattern: true, path: "in" }]]);
const jobWithArtifacts = (phase: JobStatus["phase"], ...names: string[]): JobStatus => ({
  phase,
  artifacts: Object.fromEntries(names.map((name) => [name, ref(name)])),
});
const matrixOf = (...instances: JobStatus[]) => ({
  test: { phase: "Failed" as const, instances: instances.length },
  ...Object.fromEntries(instances.map((status, index) => [`test.${index}`, status])),
});

test.each([
  ["*", ["in/cover.b", "in/log-a", "in/log-bb"]],
  ["log-*", ["in/log-a", "in/log-bb"]],
  ["log-?", ["in/log-a"]],
  ["*o*b", ["in/cover.b", "in/log-bb"]],
  ["cover.b*", ["in/cover.b"]],
  ["log.a", undefined],
])("the pattern %s selects matching artifacts, including from failed instances", (pattern, paths) => {
  const jobs = matrixOf(
    jobWithArtifacts("Succeeded", "log-a"),
    jobWithArtifacts("Failed", "log-bb", "cover.b"),
    jobWithArtifacts("Skipped"),
  );
  const found = resolveArtifacts(collector(pattern), jobs, {});
  expect(found.ok && found.inputs.get("s0")?.map(({ path }) => path)).toEqual(paths);
});

test.each([
  [
    "two of one name",
    matrixOf(jobWithArtifacts("Succeeded", "a"), jobWithArtifacts("Succeeded", "a")),
    '"test.0" and "test.1" both produced',
  ],
  [
    "more than a Run takes",
    { test: jobWithArtifacts("Succeeded", ...Array.from({ length: 1025 }, (_, n) => `a${n}`)) },
    "1025 artifacts, but the limit is 1024",
  ],
])("a pattern that finds %s fails the job", (_, jobs, expected) => {
  expect(resolveArtifacts(collector("*"), jobs, {})).toEqual({
    ok: false,
    reason: "ArtifactAmbiguous",
    message: expect.stringContaining(expected),
  });
});
