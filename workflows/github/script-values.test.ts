import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";
import { compileWorkflow } from "#workflows/compile-workflow.ts";
import { scriptVariables } from "#workflows/env.ts";
import { scriptOf, stepsOf } from "#workflows/plan.ts";
import { compileScript } from "#workflows/script/compile-script.ts";
import { translate } from "#workflows/testing/github.ts";
import { checks, prelude } from "./shell.ts";

function translated(run: string, job: object = {}) {
  const on = { workflow_dispatch: { inputs: { value: {} } } };
  const find = { id: "find", run: 'echo "tool=echo a" >> $GITHUB_OUTPUT || echo tool=false >> "$GITHUB_OUTPUT"' };
  return translate(JSON.stringify({ on, jobs: { a: { "runs-on": "ubuntu", ...job, steps: [find, { run }] } } }));
}

/** What bash prints for the last step of a job, in one of its instances. */
function printed(run: string, job: object, value = "", index = 0): string {
  const { spec, said } = translated(run, job);
  const compiled = compileWorkflow(spec, { path: "spec" });
  if (!compiled.ok || said.length > 0) throw new Error(JSON.stringify([said, compiled]));
  const [plan] = compiled.plan.jobs.values();
  const step = plan && stepsOf(plan).at(-1);
  const script = step && compileScript(scriptOf(step).run, "bash", "run");
  if (!script?.ok) throw new Error(JSON.stringify(script));
  const matrix = plan?.strategy?.matrix.kind === "static" ? plan.strategy.matrix.instances[index]?.values : {};
  const values = {
    inputs: { value },
    steps: { find: { outputs: { tool: value } } },
    matrix,
    strategy: { "job-index": index },
    env: spec.jobs.a?.env,
  };
  const given = scriptVariables(script.script, values, {});
  if (!given.ok) return given.message;
  const env = {
    HOME: "/home/me",
    GITHUB_WORKSPACE: "/bin",
    ...Object.fromEntries(given.variables.map((one) => [one.name, one.value])),
  };
  const text = script.script.source.replace(prelude(), checks);
  const { stdout, stderr } = spawnSync("/bin/bash", ["--norc", "-c", text], { env, encoding: "utf8" });
  return (stdout + stderr).trimEnd();
}

test.each([
  ["echo ${{ env.A }}", "~/deps", "/home/me/deps"],
  ['echo "${{ env.A }}"', "$HOME/.local", "/home/me/.local"],
  ["echo '${{ env.A }}'", "$HOME", "$HOME"],
  ["${{ env.A }} b", "echo a", "a b"],
  ["${{ env.A }}", "echo a && echo b", "a\nb"],
  ["echo $(( ${{ env.A }} * 2 ))", "1 + 2", "5"],
])("what the file says is pasted as on GitHub: %s with %s", (run, A, expected) => {
  expect(printed(run, { env: { A } })).toBe(expected);
});

test("each instance of a matrix has the script that its values make, also by way of a variable", () => {
  const strategy = { matrix: { say: ["echo a | cat", "echo b", "echo b "], n: [1, 2] } };
  const job = { strategy, env: { SAY: "${{ matrix.say }}" } };
  const run = "cat <<EOF\n${{ matrix.n }}\nEOF\n${{ env.SAY }} # the end";
  const all = [0, 1, 2, 5].map((index) => printed(run.replace("cat <<", "/bin/cat <<"), job, "", index));
  expect(all).toEqual(["1\na", "2\na", "1\nb", "2\nb"]);
});

test("a path of the runner can be the command", () => {
  expect(printed("${{ github.workspace }}/echo a", {})).toBe("a");
});

const harm = "a[$(echo ran >&2)]";

test.each([
  ["echo $(( ${{ inputs.value }} + 1 ))", "41", "42"],
  ["echo $(( ${{ inputs.value }} + 1 ))", harm, expect.stringMatching(/^::error::.* no whole number$/)],
  ['if [[ "${{ inputs.value }}" -gt 3 ]]; then echo more; fi', "4", "more"],
  ["[[ 3 -lt ${{ inputs.value }} ]]", harm, expect.stringMatching(/^::error::.* no whole number$/)],
  ["if ${{ inputs.value }}; then echo yes; else echo no; fi", "false", "no"],
  ["${{ inputs.value }} && echo yes", "true", "yes"],
  ["if ! ${{ inputs.value }}\nthen echo no; fi", "echo", expect.stringMatching(/^::error::.* neither true nor false$/)],
  ["/bin/cat <<'EOF'\n$HOME \\ `x` $${{ inputs.value }}\\\nEOF", "$(x)\nEOF", "$HOME \\ `x` $$(x)\nEOF\\"],
  ['/bin/cat <<-"A"; /bin/cat <<\\B\n\t${{ inputs.value }}$1\n\tA\n${{ inputs.value }}$2\nB', "v", "v$1\nv$2"],
  ["${{ steps.find.outputs.tool }} b", "echo a", "a b"],
  ["${{ steps.find.outputs.tool }} b", "echo", expect.stringMatching(/^::error::.* only writes echo a\|false$/)],
  ['echo "${{ inputs.value }}"', "$HOME", "$HOME"],
])("any other value stays data: %j with %j", (run, value, expected) => {
  expect(printed(run, {}, value)).toEqual(expected);
});

test.each([
  ["${{ inputs.value }} build", "an expression cannot be used as a command name"],
  ["bash <<'EOF'\n${{ inputs.value }}\nEOF", "bash would run the value as code"],
  ["${{ steps.find.outputs.other }} build", "an expression cannot be used as a command name"],
  ["'${{ github.workspace }}/make'", "an expression cannot be used as a command name"],
  ["eval ${{ inputs.value }}", "eval would run the value as code"],
])("and is refused where it would be code: %j", (run, message) => {
  expect(translated(run).said).toEqual([`error jobs.a.steps[1]: ${message}`]);
});
