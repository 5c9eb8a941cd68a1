/**
 * Tests the field errors that admission reports for a workflow's graph, artifact inputs and references.
 * `krt workflow lint` reports the same errors if the files contain the referenced objects.
 */

import { expect, test } from "vitest";
import { parse } from "yaml";
import { actions, workflows } from "#api/resources.ts";
import { platformCrds } from "#apiserver/crds.ts";
import { createApiServer } from "#apiserver/index.ts";
import { runCommand } from "#cli/main.ts";
import { fakeEnvironment, fakeFiles } from "#cli/testing/fake-environment.ts";
import { createClient } from "#clients/client.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { webhookAddOns } from "#test/support/admission.ts";
import { createHandler } from "#webhook/handler.ts";
import { liveLookups } from "#webhook/lookups.ts";

const namespace = "default";
const header = "apiVersion: kruntimes.io/v1alpha1";
const manifest = (kind: string, name: string, spec: string) =>
  `${header}\nkind: ${kind}\nmetadata: {name: ${name}}\nspec: ${spec}\n`;

/** The objects that the cases refer to. */
const templates = {
  lint: manifest(
    "Action",
    "lint",
    "{inputs: {level: {required: true}}, outputs: {count: {value: x}}, steps: [{name: s, run: x}]}",
  ),
  release: manifest(
    "Workflow",
    "release",
    "{inputs: {version: {required: true}}, jobs: {a: {runs-on: bash, steps: [{name: s, run: x}]}}}",
  ),
  ring: manifest("Workflow", "ring", "{jobs: {a: {uses: ring}}}"),
  d1: manifest("Workflow", "d1", "{jobs: {a: {uses: d2}}}"),
  d2: manifest("Workflow", "d2", "{jobs: {a: {uses: d3}}}"),
  d3: manifest("Workflow", "d3", "{jobs: {a: {uses: d4}}}"),
  d4: manifest("Workflow", "d4", "{jobs: {a: {runs-on: bash, steps: [{name: s, run: x}]}}}"),
};

const job = (more: string) => `runs-on: bash, ${more}`;
const plain = job("steps: [{name: s, run: x}]");
const taking = (...artifacts: string[]) =>
  `{jobs: {far: {${plain}}, make: {needs: [far], ${plain}}, call: {uses: d4}, take: {needs: [make, call], ${job(
    `steps: [{name: s, run: x}, {name: t, run: x, artifacts: [${artifacts.map((artifact) => `{${artifact}}`).join(", ")}]}]`,
  )}}}}`;
const at = "spec.jobs.take.steps[1].artifacts";

interface Case {
  readonly spec: string;
  /** Path and part of the message of each error. */
  readonly want: readonly (readonly [path: string, expectedMessage: RegExp])[];
}

const graphs: Record<string, Case> = {
  "a need that is no job": {
    spec: `{jobs: {a: {needs: [b, zzz], ${plain}}, b: {${plain}}}}`,
    want: [["spec.jobs.a.needs[1]", /there is no job "zzz"/]],
  },
  "a job that needs itself": {
    spec: `{jobs: {a: {needs: [a], ${plain}}}}`,
    want: [["spec.jobs.a.needs[0]", /a/]],
  },
  "jobs that wait for each other": {
    spec: `{jobs: {a: {needs: [c], ${plain}}, b: {needs: [a], ${plain}}, c: {needs: [b], ${plain}}}}`,
    want: [["spec.jobs.b.needs[0]", /a -> c -> b -> a/]],
  },
  "IDs that map to the same object name": {
    spec: `{jobs: {a_b: {${plain}}, A-b: {${plain}}}}`,
    want: [["spec.jobs.A-b", /conflict, because both become/]],
  },
  "an output of a job that is no need": {
    spec: `{jobs: {a: {outputs: {o: x}, ${plain}}, b: {${job("steps: [{name: s, run: 'echo ${{ needs.a.outputs.o }}'}]")}}}}`,
    want: [["spec.jobs.b.steps[0].run", /a/]],
  },
  "a step that looks at one that comes later": {
    spec: `{jobs: {a: {${job("steps: [{name: s, run: 'echo ${{ steps.t.outputs.o }}'}, {name: t, run: x}]")}}}}`,
    want: [["spec.jobs.a.steps[0].run", /step "t" has not run yet/]],
  },
};

const artifacts: Record<string, Case> = {
  "a job that is no direct need": {
    spec: taking("from: jobs.far.artifacts.x, path: x"),
    want: [[`${at}[0].from`, /job "take" does not list job "far" in needs/]],
  },
  "a job that is not there": {
    spec: taking("from: jobs.nobody.artifacts.x, path: x"),
    want: [[`${at}[0].from`, /there is no job "nobody"/]],
  },
  "the job itself": {
    spec: taking("from: jobs.take.artifacts.x, path: x"),
    want: [[`${at}[0].from`, /cannot download its own artifact/]],
  },
  "a name that is a path": {
    spec: taking("from: jobs.make.artifacts.a/b, path: x"),
    want: [[`${at}[0].from`, /contains a slash/]],
  },
  "two at one place": {
    spec: taking("from: jobs.make.artifacts.x, path: in", "from: jobs.make.artifacts.other, path: in/other"),
    want: [[`${at}[1].path`, /overlaps with the path/]],
  },
  "a place that is reserved": {
    spec: taking("from: jobs.make.artifacts.x, path: .kruntimes/x"),
    want: [[`${at}[0].path`, /reserved name/]],
  },
  "two that are wrong": {
    spec: taking(
      "from: jobs.far.artifacts.x, path: x",
      "from: jobs.make.artifacts.x, path: ok",
      "from: jobs.take.artifacts.x, path: z",
    ),
    want: [
      [`${at}[0].from`, /does not list job .* in needs/],
      [`${at}[2].from`, /its own artifact/],
    ],
  },
};

const references: Record<string, Case> = {
  "an artifact that the called Workflow does not return": {
    spec: taking("from: jobs.call.artifacts.x, path: x"),
    want: [[`${at}[0].from`, /which returns no artifact "x"/]],
  },
  "an Action without an input that it needs": {
    spec: `{jobs: {a: {${job("steps: [{name: s, uses: lint}]")}}}}`,
    want: [["spec.jobs.a.steps[0].with.level", /Action "lint" requires input "level"/]],
  },
  "an Action with an input that it has not": {
    spec: `{jobs: {a: {${job("steps: [{name: s, uses: lint, with: {level: 1, more: 2}}]")}}}}`,
    want: [["spec.jobs.a.steps[0].with.more", /Action "lint" has no input "more"/]],
  },
  "an output that the Action has not": {
    spec: `{jobs: {a: {${job("steps: [{name: s, uses: lint, with: {level: 1}}, {name: t, run: 'echo ${{ steps.s.outputs.m }}'}]")}}}}`,
    want: [["spec.jobs.a.steps[1].run", /no output "m"/]],
  },
  "a Workflow without an input that it needs": {
    spec: "{jobs: {a: {uses: release}}}",
    want: [["spec.jobs.a.with.version", /Workflow "release" requires input "version"/]],
  },
  "Workflows that use each other in a circle": {
    spec: "{jobs: {a: {uses: ring}}}",
    want: [["spec.jobs.a.uses", /in a cycle: ring -> ring/]],
  },
  "Workflows that use each other too deep": {
    spec: "{jobs: {a: {uses: d1}}}",
    want: [["spec.jobs.a.uses", /more than 4 levels deep: d1 -> d2 -> d3 -> d4/]],
  },
};

function arrange() {
  const clock = new VirtualClock();
  const api = createApiServer({ crds: platformCrds(), clock, random: seededRandom(1) });
  const client = createClient(memoryTransport(api, clock));
  const handler = createHandler({
    addOns: webhookAddOns,
    lookups: liveLookups(() => client, clock),
    controller: "nobody",
    clock,
    logger: silentLogger,
  });
  return { client, handler };
}

interface Cause {
  readonly field: string;
  readonly message: string;
}

interface ReviewResult {
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
}

/** Returns the webhook's response as one `PATH: MESSAGE` per error. */
async function reviewOf(kind: string, spec: object, old?: object): Promise<ReviewResult> {
  const { client, handler } = arrange();
  for (const text of Object.values(templates)) {
    const { kind, metadata, spec } = parse(text);
    const object = { metadata: { ...metadata, namespace }, spec };
    await (kind === "Action" ? client.of(actions).create(object) : client.of(workflows).create(object));
  }

  const object = (spec: object) => ({
    apiVersion: "kruntimes.io/v1alpha1",
    kind,
    metadata: { name: "t", namespace },
    spec,
  });
  const request = {
    uid: "question",
    kind: { group: "kruntimes.io", version: "v1alpha1", kind },
    namespace,
    operation: old === undefined ? "CREATE" : "UPDATE",
    userInfo: { username: "ann" },
    object: object(spec),
    ...(old && { oldObject: object(old) }),
  };
  const body = JSON.stringify({ apiVersion: "admission.k8s.io/v1", kind: "AdmissionReview", request });
  const { status, body: text } = await handler.handle({ body });
  expect(status).toBe(200);
  const { allowed, warnings = [], status: rejection } = JSON.parse(text).response;
  const causes: readonly Cause[] = allowed ? [] : rejection.details.causes;
  return { errors: causes.map(({ field, message }) => `${field}: ${message}`), warnings };
}

/** Returns the findings of `krt workflow lint` for one file, in the same format. */
async function lintOf(kind: string, spec: string, known: readonly string[]): Promise<string[]> {
  const runtime = manifest("Runtime", "bash", "{template: {spec: {containers: [{name: runtime, image: x}]}}}");
  const files = { "t.yaml": manifest(kind, "t", spec), "known.yaml": [runtime, ...known].join("---\n") };
  const { env, out } = fakeEnvironment(fakeFiles(files));
  await runCommand(["workflow", "lint", "t.yaml", "known.yaml", "-o", "json"], env);
  const { findings } = JSON.parse(out.text) as {
    findings: readonly { file: string; severity: string; message: string; advice?: string; line: number }[];
  };
  return findings
    .filter(({ file, severity }) => file === "t.yaml" && severity === "error")
    .map(({ message, advice }) => `${message.replace(/^\S+ t: /, "")}${advice === undefined ? "" : `. ${advice}`}`);
}

/** Removes the position within a string and the quoted line, because lint reports a file position instead. */
const plainly = (text: string) => text.replace(/: \d+:\d+: /, ": ").replace(/\n[\s\S]*$/, "");

const all = { ...graphs, ...artifacts, ...references };
/** A valid spec. */
const validSpec = parse(`{jobs: {a: {${plain}}}}`);

test.each(Object.entries(all))(
  "%s: rejected with the field path by both admission and lint",
  async (_, { spec, want }) => {
    const known = Object.values(templates);
    const ofRun = await reviewOf("WorkflowRun", parse(spec));
    expect(ofRun.errors.map((text) => text.slice(0, text.indexOf(": ")))).toEqual(want.map(([path]) => path));
    for (const [index, [, expectedMessage]] of want.entries()) expect(ofRun.errors[index]).toMatch(expectedMessage);
    const linted = await lintOf("WorkflowRun", spec, known);
    expect(linted.toSorted()).toEqual(ofRun.errors.map(plainly).toSorted());
  },
);

test.each(Object.entries({ ...graphs, ...artifacts }))(
  "%s: also rejected in a Workflow, on create and on update",
  async (_, { spec, want }) => {
    const result = await reviewOf("Workflow", parse(spec));
    expect(result.errors.map((text) => text.slice(0, text.indexOf(": ")))).toEqual(want.map(([path]) => path));
    expect(await reviewOf("Workflow", parse(spec), validSpec)).toEqual(result);
    expect((await lintOf("Workflow", spec, Object.values(templates))).toSorted()).toEqual(
      result.errors.map(plainly).toSorted(),
    );
  },
);

test.each(Object.entries(references))(
  "%s: a Workflow gets a warning with that path, because its references may still change",
  async (_, { spec, want }) => {
    const { errors, warnings } = await reviewOf("Workflow", parse(spec));
    expect(errors).toEqual([]);
    expect(warnings.map((text) => text.slice(0, text.indexOf(": ")))).toEqual(want.map(([path]) => path));
    const linted = await lintOf("Workflow", spec, Object.values(templates));
    expect(linted.map((text) => text.slice(0, text.indexOf(": ")))).toEqual(want.map(([path]) => path));
  },
);

const absent = {
  "an Action": [`{jobs: {a: {${job("steps: [{name: s, uses: gone}]")}}}}`, "spec.jobs.a.steps[0].uses"],
  "a Workflow": ["{jobs: {a: {uses: gone}}}", "spec.jobs.a.uses"],
} as const;

test.each(Object.entries(absent))(
  "a missing %s: rejected for a WorkflowRun, which freezes it, and a warning for a Workflow",
  async (what, [spec, path]) => {
    const expectedMessage = `${path}: there is no ${what.replace(/^an? /, "")} "gone"`;
    const { errors } = await reviewOf("WorkflowRun", parse(spec));
    expect(errors).toEqual([expect.stringContaining(expectedMessage)]);
    expect(await lintOf("WorkflowRun", spec, [])).toEqual(errors);
    expect(await reviewOf("Workflow", parse(spec))).toEqual({ errors: [], warnings: [expectedMessage] });
    expect(await lintOf("Workflow", spec, [])).toEqual([]);
  },
);

test("a valid spec is admitted and passes lint", async () => {
  const spec = taking("from: jobs.make.artifacts.x, path: in/x", "from: jobs.make.artifacts.dist.tgz, path: dist.tgz");
  for (const kind of ["Workflow", "WorkflowRun"]) {
    expect(await reviewOf(kind, parse(spec))).toEqual({ errors: [], warnings: [] });
    expect(await lintOf(kind, spec, Object.values(templates))).toEqual([]);
  }
});
