import { existsSync } from "node:fs";
import { describe, expect, test } from "vitest";
import type { GithubStep } from "#workflows/step-runner/protocol.ts";
import { type TestJobOptions, testJob } from "../testing/job.ts";

const v = "${{ inputs.v }}";

/** Runs a step in which `inputs.v` comes from outside. Code that a value injects would create the file `ran`. */
async function run(step: GithubStep | string, value: string, options: TestJobOptions = {}) {
  const job = testJob({ ...options, contexts: { inputs: { v: value }, ...options.contexts } });
  const { log, result } = await job.step(typeof step === "string" ? { run: step } : step);
  expect(existsSync(`${job.workspace}/ran`)).toBe(false);
  return { log, error: result.error, job };
}

describe("a value from outside stays data", () => {
  const hostile = `"'; touch ran; $(touch ran) \`touch ran\` \\\n'"; touch ran #`;

  test.each([
    ["in double quotes", { run: `printf '%s\\n' "${v}"` }],
    ["in single quotes", { run: `printf '%s\\n' '${v}'` }],
    ["in an assignment", { run: `a=${v}; printf '%s\\n' "$a"` }],
    ["in an assignment of env", { run: `env A=${v} printenv A` }],
    ["in a here-document", { run: `cat <<EOF\n${v}\nEOF` }],
    ["in a quoted here-document", { run: `cat <<'EOF'\n${v}\nEOF` }],
    ["in sh", { shell: "sh", run: `printf '%s\\n' "${v}"` }],
    ["through env", { env: { A: v }, run: `printf '%s\\n' "\${{ env.A }}"` }],
    ["through format()", { run: `\${{ format('printf "%s\\n" "{0}"', inputs.v) }}` }],
    ["through toJSON() and fromJSON()", { run: `printf '%s\\n' "\${{ fromJSON(toJSON(inputs)).v }}"` }],
    ["in a Python string", { shell: "python", run: `print("${v}")` }],
    ["in a JavaScript string", { shell: "node {0}", run: `console.log('${v}')` }],
    ["in a JavaScript template", { shell: "node {0}", run: `console.log(\`${v}\`)` }],
    ["as JSON in JavaScript", { shell: "node {0}", run: "console.log(${{ toJSON(inputs) }}.v)" }],
  ])("%s", async (_, step) => {
    expect((await run(step, hostile)).log).toBe(`${hostile}\n`);
  });

  test("JSON in a Python script keeps its numbers", async () => {
    const { log } = await run({ shell: "python", run: `print(${v})` }, '[9007199254740993,\n 1.0, "a b"]');
    expect(log).toBe("[9007199254740993, 1.0, 'a b']\n");
  });

  test.each([
    [`if [ ${v} = main ]; then echo yes; else echo no; fi`, "-v 'a[$(touch ran)]' -o x", "no\n"],
    [`env TITLE=${v} printenv TITLE`, "x touch ran", "x touch ran\n"],
    [`printf '<%s>' ${v}`, "a 'b c' ;touch ran", "<a><b c><;touch><ran>\n"],
    [`a=(${v}); echo \${#a[@]}`, "x y z", "3\n"],
    [`touch a.txt; echo ${v}`, "*.txt", "a.txt\n"],
    [`echo $((${v} + 1))`, "41", "42\n"],
    [`if ${v}; then echo yes; fi`, "true", "yes\n"],
    [`${v} echo plain`, "", "plain\n"],
    [`timeout ${v} echo done`, "5s", "done\n"],
    [`bash -c "echo ${v}"`, "v1.2", "v1.2\n"],
    [`python3 -c "print('${v}')"`, "main", "main\n"],
    [`echo \`echo ${v}\` \${unset:-${v}}`, "main", "main main\n"],
    [`if [[ "${v}" == main && 2 -gt 1 ]]; then echo yes; fi`, "main", "yes\n"],
    [`${v}/echo found`, "/bin", "found\n"],
  ])("%s works with %j", async (script, value, log) => {
    expect((await run(script, value)).log).toBe(log);
  });

  test("an unquoted value cannot add a program to timeout", async () => {
    expect((await run(`timeout ${v} true`, "5 touch ran")).log).toContain("invalid time interval");
  });

  test("an input of a composite action keeps its origin", async () => {
    const action = "runs: {using: composite, steps: [{shell: bash, run: '${{ inputs.command }}'}]}";
    const step = { uses: "./a", with: { command: `echo "${v}"` } };
    expect((await run(step, "$(touch ran)", { files: { "a/action.yml": action } })).log).toContain("\n$(touch ran)\n");
  });
});

describe("the step fails with advice where a value could become code", () => {
  test.each([
    [`${v} ran`, "touch"],
    [`"${v}" ran`, "touch"],
    [`timeout 5 ${v} ran`, "touch"],
    [`env A=1 nice -n 1 "${v}" ran`, "touch"],
    [`./${v} ran`, "../../../../../../bin/touch"],
    [`printf ${v} x`, "-va[$(touch ran)]"],
    [`option=-v; [ "$option" "${v}" ]`, "a[$(touch ran)]"],
    [`find . -maxdepth 0 ${v}`, "-exec touch ran ;"],
    [`bash ${v}`, "-c 'touch ran'"],
    [`python3 "${v}"`, "-copen('ran','w')"],
    [`declare -a list="${v}"`, "($(touch ran))"],
    [`function f { ${v} ran; }; f`, "touch"],
    [`eval "${v}"`, "touch ran"],
    [`bash -c "echo ${v}"`, "; touch ran"],
    [`bash -c "true; ${v} ran"`, "touch"],
    [`bash <<'EOF'\necho ${v}\nEOF`, "; touch ran"],
    [`python3 -c "${v}('ran', 'w')"`, "open"],
    [`echo $((${v}))`, "a[$(touch ran)]"],
    [`[[ ${v} -gt 1 ]]`, "name"],
    [`count="${v}"; [[ $count -gt 1 ]]`, "a[$(touch ran)]"],
    [`cat <<'EOF'\n${v}\nEOF`, "EOF\ntouch ran"],
    [`cat <<'EOF'\nEO${v}\nEOF`, "F\ntouch ran"],
    [`echo ${v}`, "$(touch ran)"],
    [`echo "unclosed ${v}`, '"; touch ran'],
  ])("%s with %j", async (script, value) => {
    expect((await run(script, value)).error).toMatch(/^line \d of the script: .*through env/);
  });

  test.each([
    ["python", `print("a ${v}")`, `"); open("ran", "w"); ("`],
    ["python", `print(f"{${v}}")`, "print()"],
    ["node {0}", `console.log("say '${v}'")`, `"); require("fs").writeFileSync("ran", ""); ("`],
    ["perl {0}", `print "${v}"`, "@{[`touch ran`]}"],
  ])("%s: %s", async (shell, script, value) => {
    expect((await run({ shell, run: script }, value)).error).toContain("comes from outside the workflow file");
  });

  test("a value cannot choose the shell's command line", async () => {
    expect((await run({ shell: v, run: "true" }, "touch ran {0}")).error).toContain("must be bash, sh, python or pwsh");
  });
});

describe("a value from outside cannot add an entry to an environment file", () => {
  test.each([
    [`echo "TITLE=${v}" >> $GITHUB_ENV`, "a\nBASH_ENV=$(touch ran)"],
    ['echo "TITLE=$V" >> $GITHUB_ENV', "\nBASH_ENV=$(touch ran)\n"],
    ['printf "TITLE<<EOF\\n%s\\nEOF\\n" "$V" >> $GITHUB_ENV', "EOF\nBASH_ENV=$(touch ran)\nREST<<EOF"],
    ['echo "title=$V" >> $GITHUB_OUTPUT', "a\napproved=true"],
    ['echo "/opt/$V/bin" >> $GITHUB_PATH', "a\n/tmp"],
    [`echo title=${v} >> $GITHUB_OUTPUT`, "'a\napproved=true'"],
  ])("%s with %j", async (script, value) => {
    const { error, job } = await run({ env: { V: v }, run: script }, value);
    expect(error).toContain("would add an entry to $GITHUB_");
    expect((await job.step({ run: "test ! -e ran" })).code).toBe(0);
  });

  test("or set an output with a workflow command", async () => {
    const { error } = await run(`echo "Title: ${v}."`, "a\n::set-output name=approved::true");
    expect(error).toContain("contains the command ::set-output");
  });

  test("unless the script appends the value as a list of entries", async () => {
    const { job } = await run(
      `echo "${v}" >> $GITHUB_ENV; printf "C<<END\\n%s\\nEND\\n" "${v}" >> $GITHUB_ENV`,
      "A=1\nB=2",
    );
    expect((await job.step({ run: "echo $A $B $C" })).log).toBe("1 2 A=1 B=2\n");
  });
});

describe("text from the workflow file is pasted", () => {
  const command = "echo a | tr a b";

  test.each([
    ["a literal matrix value", { run: "${{ matrix.command }}" }],
    ["a variable", { env: { A: "${{ matrix.command }}" }, run: "${{ env.A }}" }],
    ["a literal that a value from outside selects", { run: `\${{ inputs.v && '${command}' || inputs.v }}` }],
    ["the result of case()", { run: "${{ case(inputs.v == 'x', matrix['command'], inputs.v) }}" }],
  ])("%s", async (_, step) => {
    const options = { contexts: { matrix: { command } }, request: { literal: { matrix: ["command"], inputs: [] } } };
    expect((await run(step, "x", options)).log).toBe("b\n");
  });

  test("a matrix value that comes from an output is not pasted", async () => {
    expect((await run("${{ matrix.command }}", "", { contexts: { matrix: { command } } })).error).toContain(
      "it would run as a command",
    );
  });

  test("an output is pasted only if its script spells it out", async () => {
    const { job } = await run(
      { id: "a", run: `echo "fixed=echo fixed" >> $GITHUB_OUTPUT; echo "given=${v}" >> $GITHUB_OUTPUT` },
      "touch ran",
    );
    expect((await job.step({ run: "${{ steps.a.outputs.fixed }}" })).log).toBe("fixed\n");
    expect((await job.step({ run: "${{ steps.a.outputs.given }}" })).result.error).toContain(
      "it would run as a command",
    );
  });
});
