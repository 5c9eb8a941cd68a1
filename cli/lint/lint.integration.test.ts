import { readdirSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runCommand } from "../main.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { joined, runtime, workflow } from "../testing/manifests.ts";

async function lint(files: Record<string, string>, ...argv: string[]) {
  const { env, out, err } = fakeEnvironment(fakeFiles(files));
  const code = await runCommand(["workflow", "lint", ...(argv.length > 0 ? argv : Object.keys(files))], env);
  return { code, out: out.text, err: err.text };
}

const header = "apiVersion: kruntimes.io/v1alpha1";
const onUndefinedRuntime = workflow.replace("runs-on: bash", "runs-on: gpu");

test("a valid file has no findings", async () => {
  expect(await lint({ "ci.yaml": joined(runtime, workflow) })).toEqual({
    code: 0,
    out: "",
    err: "1 file: no problems found\n",
  });
});

const manyJobs = Array.from({ length: 65 }, (_, index) => `j${index}: {runs-on: bash, steps: [{run: make}]}`);

test.each([
  ["", "spec.jobs: must have at least one job"],
  [manyJobs.join(), "spec.jobs: has 65 jobs, but the limit is 64. Use a matrix, or move some jobs"],
  ["a: {runs-on: bash, steps: []}", "spec.jobs.a.steps: must have at least one step"],
  [`a: {runs-on: bash, steps: [{run: ${"x".repeat(262_145)}}]}`, "run: is longer than the limit of 262144 characters"],
])("a limit is stated in the words of the file: %#", async (jobs, want) => {
  const text = `${header}\nkind: Workflow\nmetadata: {name: ci}\nspec: {jobs: {${jobs}}}\n`;
  expect((await lint({ "ci.yaml": text })).out).toContain(want);
});

const cases: Record<string, { text: string; want: string }> = {
  "a field that is misspelt": {
    text: joined(runtime, workflow.replace("runs-on", "run-on")),
    want: `ci.yaml:13:7: Workflow ci: spec.jobs.build.run-on: unknown field. Did you mean runs-on?
          run-on: bash
          ^
`,
  },
  "an expression in a block scalar": {
    text: joined(
      runtime,
      workflow.replace(
        "- {name: make, run: make}",
        "- name: make\n          run: |\n            true\n            echo ${{ nope }} x",
      ),
    ),
    want: `ci.yaml:18:22: Workflow ci: spec.jobs.build.steps[0].run: unknown name "nope". Available names: needs, jobs, inputs, run, job, env and steps. If you meant a string, put it in single quotes.
                echo \${{ nope }} x
                         ^
`,
  },
  "an expression in a string with doubled quotes": {
    text: joined(runtime, workflow.replace("run: make", "run: 'echo ''a'' ${{ nope }}'")),
    want: `ci.yaml:15:45: Workflow ci: spec.jobs.build.steps[0].run: unknown name "nope". Available names: needs, jobs, inputs, run, job, env and steps. If you meant a string, put it in single quotes.
            - {name: make, run: 'echo ''a'' \${{ nope }}'}
                                                ^
`,
  },
  "an expression in double quotes with escapes": {
    text: joined(runtime, workflow.replace("run: make", 'run: "echo \\"a\\" \\x41 ${{ nope }}"')),
    want: `ci.yaml:15:50: Workflow ci: spec.jobs.build.steps[0].run: unknown name "nope". Available names: needs, jobs, inputs, run, job, env and steps. If you meant a string, put it in single quotes.
            - {name: make, run: "echo \\"a\\" \\x41 \${{ nope }}"}
                                                     ^
`,
  },
  "an expression in a multi-line YAML string": {
    text: joined(
      runtime,
      workflow.replace(
        "- {name: make, run: make}",
        "- name: make\n          run: >\n            echo\n            ${{ nope }}",
      ),
    ),
    want: `ci.yaml:16:11: Workflow ci: spec.jobs.build.steps[0].run: unknown name "nope". Available names: needs, jobs, inputs, run, job, env and steps. If you meant a string, put it in single quotes.
              run: >
              ^
`,
  },
  "a script position whose meaning depends on the Runtime": {
    text: joined(
      runtime.replace("spec:", "spec:\n  server: {interpreter: python}"),
      workflow
        .replace("runs-on: bash", "runs-on: bash\n      needs: [first]")
        .replace("run: make", `run: 'print("\${{ needs.first.result }}")'`)
        .concat("    first: {runs-on: bash, steps: [{name: s, run: x}]}\n"),
    ),
    want: `ci.yaml:17:37: Workflow ci: spec.jobs.build.steps[0].run: an expression cannot appear inside a Python string. Remove the quotes, because the value is already a string. To combine it with other text, use +: "v" + EXPRESSION.
            - {name: make, run: 'print("\${{ needs.first.result }}")'}
                                        ^
`,
  },
  "a job that needs itself": {
    text: joined(runtime, workflow.replace("runs-on: bash", "runs-on: bash\n      needs: build")),
    want: `ci.yaml:14:7: Workflow ci: spec.jobs.build.needs[0]: job "build" needs itself. Remove the job from its own needs.
          needs: build
          ^
`,
  },
  "a lowercase WorkflowAction with the parameters of another action": {
    text: `${header}\nkind: WorkflowAction\nmetadata: {generateName: stop-}\nspec: {workflowRef: {name: ci-1}, action: resume, stop: {}}\n`,
    want: `ci.yaml:4:35: WorkflowAction stop-*: spec.action: action must begin with a capital letter: Suspend, Resume, Stop, Terminate, Retry or Skip
    spec: {workflowRef: {name: ci-1}, action: resume, stop: {}}
                                      ^
ci.yaml:4:51: WorkflowAction stop-*: spec.stop: stop is only valid when action is Stop
    spec: {workflowRef: {name: ci-1}, action: resume, stop: {}}
                                                      ^
`,
  },
  "a file that is not valid YAML": {
    text: `${header}\nkind: [`,
    want: `ci.yaml:2:8: flow sequence in block collection must be sufficiently indented and end with a ]
`,
  },
};

test.each(Object.entries(cases))("%s", async (_, { text, want }) => {
  const { code, out } = await lint({ "ci.yaml": text });
  expect(out).toBe(want);
  expect(code).toBe(2);
});

test("undefined names are warnings, because they may exist in the cluster", async () => {
  const { code, out, err } = await lint({ "ci.yaml": onUndefinedRuntime });
  expect(
    out,
  ).toBe(`ci.yaml:7:7: warning: Runtime gpu is not defined in the files. The files define no Runtimes. Include the file that defines gpu.
          runs-on: gpu
          ^
`);
  expect({ code, err }).toEqual({ code: 0, err: "1 file: 1 warning\n" });
});

test("scripts for a built-in Runtime are checked, and the files need not define it", async () => {
  const job = { "runs-on": "python", steps: [{ run: 'name = "${{ run.name }}"' }] };
  const spec = JSON.stringify({ jobs: { a: job, b: job } });
  const { code, out, err } = await lint({
    "ci.yaml": `${header}\nkind: Workflow\nmetadata: {name: ci}\nspec: ${spec}`,
  });
  expect(out).toContain("cannot appear inside a Python string");
  expect({ code, err }).toEqual({ code: 0, err: "1 file: 2 warnings\n" });
});

test("an unquoted value is reported, unless it cannot contain spaces or is meant to be split", async () => {
  const jobs = `  jobs:
    find: {runs-on: bash, outputs: {files: x}, steps: [{name: s, run: x}]}
    each:
      runs-on: bash
      needs: [find]
      strategy: {matrix: {os: [linux, mac], args: ["-v -x"]}}
      steps:
        - name: a
          run: |
            echo \${{ matrix.os }} "\${{ matrix.args }}" \${{ needs.find.result }}
            for f in \${{ words(needs.find.outputs.files) }}; do echo $f; done
            for f in \${{ needs.find.outputs.files }}; do echo $f; done
            test \${{ matrix.args }}
`;
  const { code, out } = await lint({ "ci.yaml": joined(runtime, workflow.replace(/ {2}jobs:[\s\S]*/, jobs)) });
  expect(code).toBe(0);
  expect(out.split("\n").filter((line) => /^\S/.test(line))).toEqual([
    expect.stringMatching(/^ci\.yaml:22:22: warning: .*receives it as a single word/),
    expect.stringMatching(/^ci\.yaml:23:18: warning: .*receives it as a single word/),
  ]);
});

test("findings can be printed as JSON", async () => {
  const { code, out } = await lint(
    { "ci.yaml": joined(runtime, workflow.replace("run: make", "rnu: make")) },
    "ci.yaml",
    "-o",
    "json",
  );
  expect(code).toBe(2);
  expect(JSON.parse(out)).toEqual({
    errors: 1,
    warnings: 0,
    findings: [
      {
        file: "ci.yaml",
        line: 15,
        column: 24,
        message: "Workflow ci: spec.jobs.build.steps[0].rnu: unknown field",
        advice: "Did you mean run?",
        severity: "error",
      },
    ],
  });
});

test("problems in several files are reported together, in file order", async () => {
  const { out } = await lint({
    "a.yaml": `${header}\nkind: Workflw\nmetadata: {name: x}\n`,
    "b.yaml": joined(runtime, workflow.replace("runs-on: bash", "runs-on: bash\n      needs: [build, other]")),
  });
  expect(out.split("\n").filter((line) => /^\S/.test(line))).toEqual([
    'a.yaml:2:1: unknown kind "Workflw". Did you mean Workflow?',
    'b.yaml:14:15: Workflow ci: spec.jobs.build.needs[0]: job "build" needs itself. Remove the job from its own needs.',
    'b.yaml:14:22: Workflow ci: spec.jobs.build.needs[1]: there is no job "other". Other jobs: none.',
  ]);
});

test("a duplicate object is reported once", async () => {
  const { out } = await lint({ "ci.yaml": joined(runtime, workflow, workflow) });
  expect(out.split("\n").filter((line) => /^\S/.test(line))).toEqual([
    "ci.yaml:19:12: Workflow ci is already defined at ci.yaml:9. Rename or remove one of them.",
  ]);
});

const examples = new URL("../../examples/", import.meta.url);
const directories = readdirSync(examples, { withFileTypes: true }).filter(
  // Roles are for real clusters.
  (entry) => entry.isDirectory() && entry.name !== "workspace-permissions",
);

test.each(directories.map(({ name }) => name))("the example %s is valid", async (name) => {
  const files = readdirSync(new URL(name, examples)).filter((file) => file.endsWith(".yaml"));
  const texts = files.map((file) => [file, readFileSync(new URL(`${name}/${file}`, examples), "utf8")]);
  expect(await lint(Object.fromEntries(texts))).toMatchObject({ code: 0, out: "" });
});

test("an unsupported output format is rejected", async () => {
  expect(await lint({ "ci.yaml": workflow }, "ci.yaml", "-o", "yaml")).toEqual({
    code: 2,
    out: "",
    err: 'krt: unsupported output format "yaml" for lint\n     Use -o json, or omit -o.\n',
  });
});

test.each([
  ["autoscaling: { minReplicas: 5, maxReplicas: 4 }", /minReplicas is 5 and maxReplicas is 4/],
  ["replicas: 5, autoscaling: { maxReplicas: 4 }", /replicas is 5 and autoscaling.maxReplicas is 4/],
  ["isolatedPods: { warm: 3, max: 2 }", /warm is 3 and max is 2/],
  ["replicas: 0, autoscaling: { minReplicas: 0, maxReplicas: 4 }", /; remove the replicas field\W*$/m],
  [
    "autoscaling: { maxReplicas: 4, idleTimeout: 0s }",
    /0s is outside the range that this field allows\W+Use a duration from 1s to 24h\./,
  ],
])("the error for a Runtime with %s shows the values or the fix", async (fields, message) => {
  const template = "template: { spec: { containers: [{ name: runtime, image: x }] } }";
  const text = `${header}\nkind: Runtime\nmetadata: { name: z }\nspec: { ${fields}, ${template} }\n`;
  expect((await lint({ "z.yaml": text })).out).toMatch(message);
});

test.each(["", "\n", "# only a comment\n", "---\n---\n", "apiVersion: v1\nkind: List\nitems: []\n"])(
  "a file that contains only %j is an error alone, and a warning beside other files",
  async (text) => {
    const message = "the file defines no objects. Add a manifest or a GitHub workflow.\n";
    expect(await lint({ "a.yaml": text })).toEqual({
      code: 2,
      out: `a.yaml:1:1: ${message}`,
      err: "1 file: 1 error\n",
    });
    expect(await lint({ "d/a.yaml": text, "d/ci.yaml": joined(runtime, workflow) }, "d")).toEqual({
      code: 0,
      out: `d/a.yaml:1:1: warning: ${message}`,
      err: "2 files: 1 warning\n",
    });
  },
);

test("empty standard input and an empty directory are errors", async () => {
  expect(await lint({}, "-")).toMatchObject({
    code: 2,
    out: expect.stringContaining("stdin:1:1: the file defines no"),
  });
  expect(await lint({ "d/": "" }, "d")).toMatchObject({ code: 2, err: expect.stringContaining("no manifests found") });
});

test.each(["my ci.yaml", "C:\\My Files\\ci.yaml", "a:1:2: b.yaml", "größe 🙂.yaml", "$1 $&.yaml"])(
  "a warning for the file %s has its label after the position",
  async (file) => {
    const { findings } = JSON.parse((await lint({ [file]: onUndefinedRuntime }, file, "-o", "json")).out);
    expect(findings).toMatchObject([{ file, severity: "warning" }]);
    const [{ line, column }] = findings;
    expect((await lint({ [file]: onUndefinedRuntime })).out).toContain(
      `${file}:${line}:${column}: warning: Runtime gpu`,
    );
  },
);

test("a Boolean in Python gets an error that shows the right form", async () => {
  const step = 'shell: python, run: "if ${{ run.attempt > 1 }}: pass"';
  const { code, out } = await lint({ "ci.yaml": joined(runtime, workflow.replace("run: make", step)) });
  expect([code, out]).toEqual([2, expect.stringContaining('write ${{ run.attempt > 1 }} == "true"')]);
});

test.each([
  ["Workflow", "{jobs: {a: {runs-on: bash, env: {OUT: $HOME/out}, steps: [{run: make}]}}}", "spec.jobs.a.env.OUT"],
  ["Action", "{env: {OUT: $HOME/out}, steps: [{run: make}]}", "spec.env.OUT"],
  [
    "Workflow",
    "{jobs: {a: {runs-on: bash, strategy: {max-parallel: 1, matrix: {z: [1, 2], a: [1, 2]}}, steps: [{run: make}]}}}",
    "spec.jobs.a.strategy.matrix",
  ],
])("%s %s gets a warning about %s", async (kind, spec, path) => {
  const { code, out } = await lint({ "ci.yaml": `${header}\nkind: ${kind}\nmetadata: {name: ci}\nspec: ${spec}\n` });
  expect([code, out]).toEqual([0, expect.stringContaining(`warning: ${kind} ci: ${path}: `)]);
});

test.each([
  ["{suspend: {approvers: }}", 2, "suspend.approvers: this key is empty"],
  ["{suspend: {approvers: {users: , excludeSubmitter: true}}}", 2, "approvers.users: this key is empty"],
  ["{suspend: {message: }, retry: }", 0, ""],
  ["{name: ask, if: failure(), suspend: {}}\n        - {if: failure(), run: restore}", 2, "is approved or rejected"],
])("the gate %j", async (steps, code, message) => {
  const text = joined(runtime, workflow.replace("{name: make, run: make}", steps));
  expect(await lint({ "ci.yaml": text })).toMatchObject({ code, out: expect.stringContaining(message) });
});

const object = (kind: string, name: string, spec: string) =>
  `${header}\nkind: ${kind}\nmetadata: {name: ${name}}\nspec:\n  ${spec.replaceAll("\n", "\n  ")}\n`;
const steps = "runs-on: bash, steps: [{run: make}]";
const optionalJob = `jobs:
  mesh: {if: "run.name == 'x'", ${steps}}
  finish: {needs: mesh, if: always(), ${steps}}
  publish: {needs: finish, ${steps}}`;

test.each([
  [
    "a number that kubectl changes",
    object("Action", "a", 'env: {V: 1.10, QUOTED: "1.10"}\nsteps: [{run: make}]'),
    /^ci\.yaml:5:9: warning: .*spec\.env\.V: YAML read this value as the number 1\.1,/,
  ],
  [
    "a job that kubectl renames, in a List",
    `apiVersion: v1\nkind: List\nitems:\n- ${object("Workflow", "ci", `jobs: {y: {${steps}}}`).replaceAll("\n", "\n  ")}`,
    /warning: .*spec\.jobs\.true: YAML reads the unquoted keys/,
  ],
  [
    "a Secret that the Runtime does not list",
    joined(
      runtime,
      object("Workflow", "ci", `env: {A: {valueFrom: {secretKeyRef: {name: db, key: a}}}}\njobs: {a: {${steps}}}`),
      "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\n",
    ),
    /warning: .*spec\.env\.A.*db/,
  ],
  [
    "artifacts on a Runtime without a store",
    joined(
      runtime,
      object(
        "WorkflowRun",
        "ci",
        `jobs:\n  a: {${steps}}\n  b: {needs: a, runs-on: bash, steps: [{run: x, artifacts: [{from: jobs.a.artifacts.x, path: x}]}]}`,
      ),
    ),
    /warning: WorkflowRun ci: job "a" uses artifacts, but Runtime "bash" has no artifact store/,
  ],
  [
    "a value that kruntimes replaces",
    object("WorkflowAction", "stop", "workflowRef: {name: ci}\naction: Stop\nrequester: {username: me}"),
    /^ci\.yaml:7:3: warning: .*spec\.requester is set by kruntimes/,
  ],
  ...["Workflow", "WorkflowRun"].map((kind): [string, string, RegExp] => [
    `a job of a ${kind} that an optional job skips`,
    object(kind, "ci", optionalJob),
    /^ci\.yaml:8:15: warning: .*publish\.needs: this job is skipped whenever job "mesh" is skipped.* add mesh to its needs/,
  ]),
])("lint reports admission's warning about %s", async (_, text, warning) => {
  const { code, out, err } = await lint({ "ci.yaml": text });
  expect(out).toMatch(warning);
  expect({ code, err }).toEqual({ code: 0, err: "1 file: 1 warning\n" });
});

test.each([
  ["comes later", object("Workflow", "inner", `jobs: {a: {${steps}}}`), "no problems found"],
  ["is missing", "", "1 warning"],
  ["is invalid", object("Workflow", "inner", "jobs: {}"), "1 error"],
  ["needs an input", object("Workflow", "inner", `inputs: {a: {required: true}}\njobs: {a: {${steps}}}`), "1 error"],
])("admission adds no warning for a called Workflow that %s", async (_, inner, summary) => {
  const text = joined(object("Workflow", "outer", "jobs: {call: {uses: inner}}"), inner);
  expect((await lint({ "ci.yaml": text })).err).toBe(`1 file: ${summary}\n`);
});

test.each([
  "on: [@]\njobs: {a: {uses: other}}",
  "env: {A: {valueFrom: {secretKeyRef: {name: a, key: @}}}}\njobs: {a: {uses: other}}",
  "jobs: {a: {runs-on: bash, steps: [{uses: @}]}}",
  "source: {path: .}\njobs: {a: {runs-on: bash, steps: [{uses: actions/checkout@v4, with: {path: [@]}}]}}",
  "github: {}\njobs: {a: {github: {}, if: @, uses: other}}",
])("a map that cannot be converted to a string is an ordinary error in %j", async (spec) => {
  const { code, out } = await lint({ "ci.yaml": object("Workflow", "ci", spec.replace(/@(?!v4)/, "{toString: 1}")) });
  expect(out).toMatch(/^ci\.yaml:\d+:\d+: Workflow ci: spec\./m);
  expect(code).toBe(2);
});

test("a file that would exhaust the memory of the parser is rejected", async () => {
  const { code, out } = await lint({ "long.yaml": "- a\n".repeat(300_000) });
  expect({ code, out }).toEqual({ code: 2, out: expect.stringContaining("the file has more than 250,000 words") });
});
