/** The rules for values that 0.7.0 added, each with the meaning that an older run keeps. */
import { describe, expect, test } from "vitest";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { evaluateCondition, evaluateTemplate } from "../expressions/evaluate.ts";
import { convertInput } from "../inputs/inputs.ts";
import { instancesOf } from "../matrix/matrix.ts";
import { scriptOf, stepsOf } from "../plan.ts";
import { compileScript } from "../script/compile-script.ts";
import { runtimeLanguage } from "../script/language.ts";
import { scriptVariables } from "../values/env.ts";
import { formatErrors } from "./field-error.ts";
import { compileAction, compileWorkflow, workflowErrors } from "./workflow.ts";

const inputs = {
  flag: { type: "boolean" },
  count: { type: "number" },
  note: {},
  untyped: { default: "false" },
} as const;

const specOf = (job: object) =>
  ({
    inputs,
    env: { V: "x" },
    jobs: {
      n: { "runs-on": "bash", strategy: { matrix: { k: [1] } }, outputs: { x: "1" }, steps: [{ run: "true" }] },
      j: { "runs-on": "bash", needs: ["n"], ...(!("batch" in job) && { steps: [{ run: "true" }] }), ...job },
    },
  }) as WorkflowSpec;

const withStep = (step: object, job: object = {}) => ({ ...job, steps: [{ name: "a", run: "true" }, step] });

function planOf(job: object, rulesVersion?: number) {
  const compiled = compileWorkflow(specOf(job), { path: "spec", rulesVersion });
  const plan = compiled.ok ? compiled.plan.jobs.get("j") : undefined;
  if (plan === undefined) throw new Error(compiled.ok ? "no job" : formatErrors(compiled.errors));
  return plan;
}

function stepOf(step: object, rulesVersion?: number) {
  const [, plan] = stepsOf(planOf(withStep(step), rulesVersion));
  if (plan === undefined) throw new Error("no step");
  return plan;
}

const errorsOf = (job: object, rulesVersion?: number) =>
  workflowErrors(specOf(job), { path: "spec", rulesVersion }).map(({ path, message }) => `${path}: ${message}`);

function expectRejected(job: object, message: RegExp): void {
  expect(errorsOf(job)).toEqual([expect.stringMatching(message)]);
  expect(errorsOf(job, 1)).toEqual([]);
}

const valuesWith = (x: string) => ({ steps: { a: { outcome: "success", outputs: { x } } } });

describe("pipelines", () => {
  test("only an older run needs shell: bash for pipefail in a batch", () => {
    const job = { batch: { run: "a | b", completions: 1 } };
    expect(planOf(job).work).toMatchObject({ pipefail: true });
    expect(planOf(job, 1).work).toMatchObject({ pipefail: false });
  });

  test("the steps of a job and of an Action keep the rules of their run", () => {
    expect(scriptOf(stepOf({ run: "a" })).hasFirstRules).toBeUndefined();
    expect(scriptOf(stepOf({ run: "a" }, 1)).hasFirstRules).toBe(true);
    expect(compileAction({ steps: [{ run: "a" }] }, { path: "spec", rulesVersion: 1 })).toMatchObject({
      plan: { steps: [{ work: { hasFirstRules: true } }] },
    });
  });

  test.each([
    [["/bin/sh"], "sh"],
    [["busybox", "ash", "-x"], "sh"],
    [["/usr/bin/env", "bash", "--login"], "bash"],
    [["bash", "/opt/wrapper.sh"], "other"],
    [["sh", "-c"], "other"],
    [["ruby"], "other"],
  ])("a Runtime with the command %j has the language %s", (command, language) => {
    expect(runtimeLanguage({ server: { command } })).toBe(language);
    expect(runtimeLanguage({ server: { command } }, { rulesVersion: 1 })).toBe("other");
  });
});

describe("Booleans in code", () => {
  const code = (shell: string, run: string, value = "inputs.flag") => ({
    shell,
    run: run.replaceAll("@", () => `\${{ ${value} }}`),
  });

  test.each([
    ["python", "if @: pass"],
    ["python", "remove(force=@)"],
    ["python", "x = @"],
    ["python", "if bool(@): pass"],
    ["python", "if @ == True: pass"],
    ["python", 'if @ == "True": pass'],
    ["python", "if wanted == @: pass"],
    ["python", "if @.lower(): pass"],
    ["node", "const options = { remove: @ };"],
    ["node", 'if (!@ === "true") {}'],
    ["node", "console.log(`${@ ? 1 : 2}`)"],
  ])("%s rejects %s", (shell, run) => {
    expectRejected(withStep(code(shell, run)), /steps\[1\]\.run: 1:\d+: .* receives this Boolean as the string/);
  });

  test.each(["if [ @ ]; then :; fi", "[[ -d a && ! @ ]]", '[ -n "@" ] && rm a', "while test @\ndo :; done"])(
    "a shell rejects %s",
    (run) => {
      expectRejected(withStep(code("bash", run)), /this test only checks whether the text is empty/);
    },
  );

  test.each(["[ @ = true ]", "[[ true == @ ]]", "npm test @", "echo -n @"])("a shell accepts %s", (run) => {
    expect(errorsOf(withStep(code("bash", run)))).toEqual([]);
  });

  test.each(["inputs.flag != 'false'", "'True' == !inputs.note"])("the condition %s is rejected", (condition) => {
    expectRejected({ if: `\${{ ${condition} }}` }, /is a Boolean, which never equals the string/);
  });

  test.each([
    "inputs.untyped",
    "!inputs.note",
    "inputs.count > 1",
    "inputs.flag && 'yes'",
    "inputs.note == 'a' || inputs.flag",
    "contains(inputs.note, 'a')",
    "toJSON(inputs.flag)",
    "case(inputs.count == 1, true, false)",
    "matrix.dry",
    "matrix.extra",
    "strategy.fail-fast",
  ])("%s is a Boolean", (value) => {
    const strategy = { matrix: { dry: [true, false], include: [{ extra: false }] } };
    expectRejected(withStep(code("python", "x = @", value), { strategy }), /receives this Boolean/);
  });

  test.each([
    ["python", 'if @ == "true": pass'],
    ["python", "if not 'false' != @: pass"],
    ["python", 'x = @.lower() == "true"'],
    ["python", 'x = @ in ("true", "1")'],
    ["python", "x = json.loads(@)"],
    ["python", 'print("dry=" + @, str(@))'],
    ["python", "pass # if @:"],
    ["node", 'const options = { remove: @ === "true", dry: JSON.parse(@) };'],
    ["node", "console.log(`dry=@`) // @"],
    ["bash", "[[ @ == true ]]"],
  ])("%s accepts %s", (shell, run) => {
    expect(errorsOf(withStep(code(shell, run)))).toEqual([]);
  });

  test("other values are rejected only where they cannot work", () => {
    expectRejected(withStep(code("python", "if @ == True: pass", "steps.a.outputs.x")), /never equals a Boolean/);
    expectRejected(withStep(code("node", "if (@) {}", "inputs.count")), /treats the string "0" as true/);
    for (const value of ["inputs.note", "steps.a.outputs.x", "inputs.flag && 'a' || ''", "secrets.TOKEN"])
      expect(errorsOf(withStep(code("python", "if @: print(@)", value)))).toEqual([]);
  });

  test("an Action is checked too", () => {
    const action = { inputs, steps: [code("python", "if @: pass")] };
    expect(compileAction(action).ok).toBe(false);
    expect(compileAction(action, { path: "spec", rulesVersion: 1 }).ok).toBe(true);
  });

  test.each([
    ["python", "if @: pass", "steps.a.outputs.x", "False", false],
    ["python", "if a and not @: pass", "steps.a.outputs.x", "false", false],
    ["node", "if (a && @) {}", "steps.a.outputs.x", "false", false],
    ["node", "const n = @ ? 1 : 2", "steps.a.outputs.x", "false", false],
    ["python", "run(dry=@)", "fromJSON(steps.a.outputs.x).dry", '{"dry": false}', false],
    ["python", "run(dry=@)", "fromJSON(steps.a.outputs.x).dry", '{"dry": "no"}', true],
    ["python", "if @: pass", "steps.a.outputs.x", "v1", true],
    ["python", "if len(@): print(@)", "steps.a.outputs.x", "false", true],
    ["python", 'x = @\nif x == "true": pass', "steps.a.outputs.x", "false", true],
  ] as const)("%s: %j with %s and the output %s starts: %s", (shell, run, value, output, starts) => {
    const canStart = (rulesVersion?: number) => {
      const compiled = compileScript(scriptOf(stepOf(code(shell, run, value), rulesVersion)).run, shell, "run");
      if (!compiled.ok) throw new Error(formatErrors(compiled.errors));
      return scriptVariables(compiled.script, valuesWith(output), {}).ok;
    };

    expect(canStart()).toBe(starts);
    expect(canStart(1)).toBe(true);
  });
});

describe("Booleans in conditions", () => {
  test.each([
    "steps.a.outputs.x == true",
    "false != needs.n.outputs.x",
    "needs.n.instances[0].outputs.x == true",
    "(steps.a.outputs.x || 'false') == inputs.flag",
    "always() && env.V == true",
    "inputs.untyped == false",
  ])("rejects %s", (condition) => {
    expectRejected(withStep({ run: "true", if: condition }), /steps\[1\]\.if: .*never equal a Boolean/);
  });

  test.each(["steps.a.outputs.x > needs.n.outputs.x", "inputs.note <= (steps.a.outputs.x || '0')"])(
    "rejects %s",
    (condition) => expectRejected(withStep({ run: "true", if: condition }), /compare these values as text/),
  );

  test("the condition of a job is checked too", () => {
    expectRejected({ if: "needs.n.outputs.x == true" }, /jobs\.j\.if: /);
  });

  test.each([
    "steps.a.outputs.x == 'true'",
    "fromJSON(steps.a.outputs.x) == true",
    "inputs.flag == false",
    "(steps.a.outputs.x == 'a') == inputs.flag",
    "steps.a.outputs.x > 3 && steps.a.outputs.x < inputs.count",
    "steps.a.outputs.x == needs.n.outputs.x",
    "fromJSON(steps.a.outputs.x) > fromJSON(needs.n.outputs.x)",
    "format('{0}', steps.a.outputs.x) > needs.n.outputs.x",
  ])("accepts %s", (condition) => {
    expect(errorsOf(withStep({ run: "true", if: condition }))).toEqual([]);
  });

  const failure = { ok: false, message: expect.stringMatching(/== 'true'.*!= ''/) };

  function evaluate(text: string, output: string, rulesVersion?: number) {
    const condition = stepOf({ run: "true", if: text.replace("@", "steps.a.outputs.x") }, rulesVersion).if;
    return condition && evaluateCondition(condition, valuesWith(output));
  }

  test.each(["@", "!@", "@ && true", "true && @", "@ || false", "(@ || '') && true"])(
    "%s fails if the output is false",
    (text) => {
      expect(evaluate(text, "false")).toEqual(failure);
      expect(evaluate(text, "False")).toEqual(failure);
      expect(evaluate(text, "false", 1)).toEqual({ ok: true, holds: text !== "!@" });
      expect(evaluate(text, "v1")).toEqual({ ok: true, holds: text !== "!@" });
    },
  );

  test.each(["@ != ''", "(@ || 'true') == 'false'", "!fromJSON(@)", "true || @"])("%s can read false", (text) => {
    expect(evaluate(text, "false")).toEqual({ ok: true, holds: true });
  });

  test("the text false does not select a value either", () => {
    const { run } = scriptOf(stepOf({ run: "echo ${{ steps.a.outputs.x && 'live' || 'test' }}" }));
    expect(evaluateTemplate(run, valuesWith("false"))).toEqual(failure);
  });
});

test.each([
  ["True", true],
  ["TRUE", true],
  ["False", false],
  ["FALSE", false],
])("a Boolean input accepts %s", (text, value) => {
  expect(convertInput(text, { type: "boolean", required: false })).toEqual({ ok: true, value });
});

describe("matrices", () => {
  function instances(matrix: unknown, rulesVersion?: number) {
    const plan = planOf({ strategy: { matrix } }, rulesVersion).strategy?.matrix;
    const result = plan && instancesOf("j", plan, {});
    return result?.ok ? result.instances.map(({ values }) => `${values.stage}-${values.region}`).join(" ") : result;
  }

  const stage = ["test", "live"];
  const computed = `\${{ fromJSON('${JSON.stringify(stage)}') }}`;
  const region = ["north", "south"];
  const byStage = "test-north test-south live-north live-south";
  const byRegion = "test-north live-north test-south live-south";

  test.each([[stage], [computed]])("the order of the keys matters only in an older run, with %j", (values) => {
    expect(instances({ stage: values, region })).toBe(byRegion);
    expect(instances({ region, stage: values })).toBe(byRegion);
    expect(instances({ stage: values, region }, 1)).toBe(byStage);
  });

  test("a matrix that is one JSON string keeps the order of its keys", () => {
    expect(instances(`\${{ fromJSON('${JSON.stringify({ stage, region })}') }}`)).toBe(byStage);
  });

  test.each([
    [{ stage, exclude: [{ stage }] }, /exclude\[0\]\.stage: "stage" is a list here.*remove nothing/],
    [{ stage, exclude: [{ stage: "test" }, { stage: "prod" }] }, /exclude\[1\]\.stage: no combination has/],
    [{ stage, region: computed, exclude: [{ region: "x", Stage: "prod" }] }, /exclude\[0\]\.Stage: /],
    [{ site: [{ name: "a" }], exclude: [{ site: { name: "b" } }] }, /exclude\[0\]\.site: no combination has/],
    [{ stage, include: [{ stage: ["a", "b"] }] }, /include\[0\]\.stage: "stage" is a list here/],
    [{ site: [{ name: "a" }], include: [{ site: "a", extra: 1 }] }, /"site" is a single value here, but a map/],
  ])("rejects %j", (matrix, message) => {
    expectRejected({ strategy: { matrix } }, message);
  });

  test.each([
    { stage, exclude: [{ stage: "LIVE" }] },
    { stage, exclude: [{ stage: "${{ inputs.note }}" }] },
    { stage: ["a", "${{ inputs.note }}"], exclude: [{ stage: "b" }] },
    { stage, include: [{ stage: "demo", flags: ["-a", "-b"] }] },
    { flags: [["-a"], ["-b"]], exclude: [{ flags: ["-a"] }] },
  ])("accepts %j", (matrix) => {
    expect(errorsOf({ strategy: { matrix } })).toEqual([]);
  });

  test("a computed matrix fails if an entry has a list in place of a value", () => {
    const matrix = { region, stage: computed, exclude: [{ stage: ["live"] }] };
    expect(instances(matrix)).toMatchObject({ ok: false, path: ["exclude", 0, "stage"] });
    expect(instances(matrix, 1)).toBe(byRegion);
    expect(instances({ ...matrix, exclude: [{ stage: "demo" }] })).toBe(byRegion);
  });
});

describe("a script that is only a comment", () => {
  test.each([
    withStep({ run: "# The report must exist. test -s report.csv\n" }),
    withStep({ run: "#!/bin/bash test -s report.csv\n" }),
    withStep({ run: "\n  # one\r\n\r\n# two", shell: "python" }),
    withStep({ run: "//check check()", shell: "node" }),
    { batch: { run: "# check", completions: 1 } },
  ])("is rejected in %j", (job) => expectRejected(job, /\.run: the script is only a comment/));

  test.each(["# comment\ntrue", "true # comment", "//bin/true", "#!/bin/cat\n# text"])("is not %j", (run) => {
    expect(errorsOf(withStep({ run }))).toEqual([]);
  });
});

test("a script that a later release has found to be unsafe does not invalidate a run that has started", () => {
  const job = { steps: [{ shell: "bash", run: "date >& ${{ run.name }}" }] };

  expect(compileWorkflow(specOf(job), { path: "spec" })).toMatchObject({ ok: false });
  expect(compileWorkflow(specOf(job), { path: "spec", rulesVersion: 1 })).toMatchObject({ ok: true });
});
