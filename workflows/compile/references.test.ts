import { expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { plainJobs } from "../plain/jobs.ts";
import { scope } from "../testing/templates.ts";
import { buildGraph } from "./graph.ts";
import { checkIdentifiers } from "./identifiers.ts";
import { checkArtifacts, isFromJob, parseArtifactReference } from "./references.ts";

const plain = { text: "dist.tgz", expressions: [] };

const forms: Record<string, { job: string; name?: string } | undefined> = {
  "jobs.build.artifacts.dist": { job: "build", name: "dist" },
  "jobs.build.artifacts.dist.tgz": { job: "build", name: "dist.tgz" },
  "jobs.a-b_C.artifacts..hidden": { job: "a-b_C", name: ".hidden" },
  "jobs.build.artifacts.a.artifacts.b": { job: "build", name: "a.artifacts.b" },
  "jobs.build.artifacts.with space": { job: "build", name: "with space" },
  "jobs.build.artifacts.": undefined,
  "jobs.build.artifacts": { job: "build" },
  "jobs.build.outputs.x": undefined,
  "needs.build.artifacts.x": undefined,
  "jobs.1a.artifacts.x": undefined,
  "jobs..artifacts.x": undefined,
  "Jobs.build.artifacts.x": undefined,
};

test.each(Object.entries(forms))("%s", (from, want) => {
  expect(parseArtifactReference(from)).toEqual(want);
});

const steps = [{ name: "s", run: "true" }];
const jobs: Record<string, JobSpec> = {
  first: { "runs-on": "bash", steps },
  build: { "runs-on": "bash", needs: ["first"], steps },
  called: { uses: "other" },
  deploy: { "runs-on": "bash", needs: ["build", "called"], steps },
};
const { graph } = buildGraph(plainJobs({ jobs }), "spec.jobs");

const check = (...artifacts: { from: string; pattern?: string; path: string }[]) =>
  checkArtifacts({ name: "s", run: "true", artifacts }, "deploy", "spec.jobs.deploy.steps[0]", { jobs, graph }, scope);

test("artifacts of a direct need are accepted", () => {
  expect(
    check(
      { from: "jobs.build.artifacts.dist.tgz", path: "dist.tgz" },
      { from: "jobs.build.artifacts.dist.tgz", path: "in/x" },
    ),
  ).toEqual({
    references: [
      { job: "build", name: plain, path: "dist.tgz" },
      { job: "build", name: plain, path: "in/x" },
    ],
    errors: [],
  });
});

test("without a name all matches are selected, and a name with a pattern is rejected", () => {
  const from = "jobs.build.artifacts";
  const { references, errors } = check(
    { from, path: "all" },
    { from, pattern: "a-*", path: "some" },
    { from: `${from}.dist`, pattern: "*", path: "one" },
  );
  expect(references.filter(isFromJob).map(({ name, isPattern }) => [name.text, isPattern])).toEqual([
    ["*", true],
    ["a-*", true],
  ]);
  expect(errors.map(({ path }) => path)).toEqual(["spec.jobs.deploy.steps[0].artifacts[2].pattern"]);
});

const sources: Record<string, { from: string; message: RegExp; advice: RegExp }> = {
  "another form": {
    from: "build.dist",
    message: /is not a valid artifact reference/,
    advice: /jobs\.JOB\.artifacts\.NAME/,
  },
  "an expression": {
    from: `\${{ jobs.build.artifacts.x }}`,
    message: /is not a valid artifact reference/,
    advice: /jobs\.JOB\.artifacts\.NAME/,
  },
  "a job that does not exist": {
    from: "jobs.nope.artifacts.x",
    message: /there is no job "nope"/,
    advice: /build and called/,
  },
  "a member of Object.prototype": {
    from: "jobs.constructor.artifacts.x",
    message: /there is no job "constructor"/,
    advice: /build/,
  },
  "the job itself": {
    from: "jobs.deploy.artifacts.x",
    message: /cannot download its own artifact/,
    advice: /share their files/,
  },
  "a need of a need": {
    from: "jobs.first.artifacts.x",
    message: /job "deploy" does not list job "first" in needs/,
    advice: /Add "first" to the needs of "deploy"/,
  },
  "a name that is a path": {
    from: "jobs.build.artifacts.a/b",
    message: /contains a slash/,
    advice: /file name without a directory/,
  },
  "a name that escapes its directory": {
    from: "jobs.build.artifacts...",
    message: /segment "\.\."/,
    advice: /without/,
  },
  "a name over the limit": {
    from: `jobs.build.artifacts.${"é".repeat(128)}`,
    message: /longer than 255 bytes/,
    advice: /shorter/,
  },
};

test.each(Object.entries(sources))("the source cannot be %s", (_, { from, message, advice }) => {
  expect(check({ from, path: "x" })).toEqual({
    references: [],
    errors: [
      {
        path: "spec.jobs.deploy.steps[0].artifacts[0].from",
        message: expect.stringMatching(message),
        advice: expect.stringMatching(advice),
        type: "FieldValueInvalid",
      },
    ],
  });
});

const destinations: Record<string, RegExp> = {
  "/etc/passwd": /absolute/,
  "../x": /segment "\.\."/,
  "a/../../x": /segment "\.\."/,
  "a//b": /empty segment/,
  "a/./b": /segment "\."/,
  "./../x": /segment "\.\."/,
  "./.kruntimes": /reserved name/,
  "": /empty/,
  ".kruntimes/runs/x": /reserved name/,
  "a/.KRUNTIMES": /reserved name/,
  "a\nb": /control character U\+000A/,
};

test.each(Object.entries(destinations))("the destination cannot be %j", (path, message) => {
  const { errors } = check({ from: "jobs.build.artifacts.x", path });
  expect(errors).toMatchObject([
    { path: "spec.jobs.deploy.steps[0].artifacts[0].path", message: expect.stringMatching(message) },
  ]);
});

test("the destination may start with ./, and is the same path without it", () => {
  const dotted = { from: "jobs.build.artifacts.x", path: "./dist.tgz" };
  expect(check(dotted)).toMatchObject({ errors: [], references: [{ path: "dist.tgz" }] });
  expect(check(dotted, { ...dotted, path: "dist.tgz" }).errors).toMatchObject([
    { path: "spec.jobs.deploy.steps[0].artifacts[1].path" },
  ]);
});

test("an expression is rejected as the destination", () => {
  const { errors } = check({ from: "jobs.build.artifacts.x", path: `\${{ steps.a.outputs.x }}` });
  expect(errors).toMatchObject([{ message: expect.stringMatching(/not an expression/) }]);
});

test.each([
  ["a", "a"],
  ["a", "a/b"],
  ["a/b/c", "a/b"],
])("%s and %s conflict", (first, second) => {
  const { errors } = check(
    { from: "jobs.build.artifacts.x", path: "other" },
    { from: "jobs.build.artifacts.x", path: first },
    { from: "jobs.build.artifacts.y", path: second },
  );
  expect(errors).toMatchObject([
    { path: "spec.jobs.deploy.steps[0].artifacts[2].path", message: expect.stringMatching(/artifacts\[1\]/) },
  ]);
});

test("paths that only share a prefix do not conflict", () => {
  const { errors } = check(
    { from: "jobs.build.artifacts.x", path: "a" },
    { from: "jobs.build.artifacts.y", path: "a.txt" },
  );
  expect(errors).toEqual([]);
});

const names: Record<string, { names: string[]; want: RegExp[] }> = {
  "names of every form": { names: ["a", "B", "c-d", "e_f", "g1", "x".repeat(63)], want: [] },
  "a name that begins with a digit": { names: ["1a"], want: [/^"1a" is not a valid step name/] },
  "a name that ends with a dash": { names: ["a-"], want: [/^"a-" is not a valid/] },
  "a name with a dot": { names: ["a.b"], want: [/^"a\.b" is not a valid/] },
  "a name over the limit": { names: ["x".repeat(64)], want: [/is not a valid/] },
  "two steps of one name": { names: ["a", "b", "a"], want: [/^there are two steps named "a"/] },
  "two names that differ in case": {
    names: ["Build", "bUILD"],
    want: [/^"bUILD" and "Build" conflict, .* "build"/],
  },
  "two names that differ in - and _": { names: ["a-b", "a_b"], want: [/^"a_b" and "a-b" conflict/] },
};

test.each(Object.entries(names))("%s", (_, { names: list, want }) => {
  const errors = checkIdentifiers(
    "step",
    list.map((name, index) => [name, `steps[${index}].name`]),
  );
  expect(errors.map(({ message }) => message)).toEqual(want.map((each) => expect.stringMatching(each)));
});
