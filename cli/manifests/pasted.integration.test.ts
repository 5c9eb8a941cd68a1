import { expect, test } from "vitest";
import { runCommand } from "../main.ts";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";

const run = `# A comment
apiVersion: kruntimes.io/v1alpha1
kind: Run
metadata:
  name: hello
spec:
  runtime: bash
  env:
    - name: A
      value: b
  source:
    inline: |
      echo hello
`;
const github = "on: push\njobs:\n  a:\n    runs-on: ubuntu-latest\n    steps:\n      - run: echo hello\n";
const runtime = `apiVersion: kruntimes.io/v1alpha1
kind: Runtime
metadata: {name: bash}
spec:
  template: {spec: {containers: [{name: runtime, image: bash}]}}
`;

async function lint(text: string) {
  const { env, out } = fakeEnvironment(fakeFiles({ "a.yaml": text }));
  return { code: await runCommand(["workflow", "lint", "a.yaml"], env), output: out.text };
}

const fence = "this line is a Markdown code fence";
const space = "found a no-break space (U+00A0)";
const cr = "this line ends with a carriage return (CR) that is not followed by a line feed (LF)";

test.each([
  ["a fence", `\`\`\`yaml\n${run}\`\`\`\n`, `1:1: ${fence}`],
  ["a fence of tildes", `~~~yaml\n${run}~~~\n`, `1:1: ${fence}`],
  ["a fence after a sentence", `Here is the file.\n\n\`\`\`yaml\n${run}\`\`\`\n`, `3:1: ${fence}`],
  ["a closing fence", `${run}\`\`\`\n`, `14:1: ${fence}`],
  ["a fence around a GitHub workflow", `\`\`\`yaml\n${github}\`\`\``, `1:1: ${fence}`],
  ["a no-break space after a key", run.replace("kind: ", "kind:\u00A0"), `3:6: ${space}`],
  ["a no-break space before a colon", run.replace("kind: ", "kind\u00A0: "), `3:5: ${space}`],
  ["a no-break space before a value", run.replace("value: ", "value: \u00A0"), `10:14: ${space}`],
  ["a no-break space after a dash", run.replace("- ", "-\u00A0"), `9:6: ${space}`],
  ["no-break spaces as indentation", run.replace("  name", "\u00A0\u00A0name"), `5:1: ${space}`],
  ["a no-break space within indentation", run.replace("  env", "   \u00A0env"), `8:4: ${space}`],
  ["a no-break space in a GitHub workflow", github.replace("run: ", "run:\u00A0"), `6:13: ${space}`],
  ["CR line endings", run.replaceAll("\n", "\r"), `1:12: ${cr}`],
  ["CR line endings in a GitHub workflow", github.replaceAll("\n", "\r"), `1:9: ${cr}`],
])("the message names %s", async (_, text, message) => {
  expect(await lint(text)).toEqual({ code: 2, output: expect.stringContaining(`a.yaml:${message}`) });
});

test.each([
  ["a script", `${run}      \`\`\`\n      a:\u00A0b\rc\n`],
  ["a quoted value", run.replace("value: b", 'value: "\u00A0b"')],
  ["the middle of a value", run.replace("value: b", "value: Note:\u00A010\u00A0km")],
  ["a comment in a file with CRLF", `# a:\u00A0\`\`\`\n${run}`.replaceAll("\n", "\r\n")],
])("the same characters are allowed in %s", async (_, text) => expect(await lint(text)).toMatchObject({ code: 0 }));

test.each([
  [`${runtime}  port: 9091`, /:6:\d+: Runtime bash: spec\.port: .*Go implementation.*Remove it\./],
  [`${runtime}  daemonImage: a`, /spec\.daemonImage: .*Go implementation.*Helm value/],
  [`${run}  cancelRequested: true`, /spec\.cancelRequested: .*Go implementation.*spec\.termination/],
  [
    run.replace("value: b", "valueFrom: {fieldRef: {fieldPath: metadata.name}}"),
    /spec\.env\[0\]\.valueFrom\.fieldRef: .*Go implementation.*secretKeyRef/,
  ],
])("a field of the Go implementation gets advice (%#)", async (text, message) => {
  expect(await lint(text)).toEqual({ code: 2, output: expect.stringMatching(message) });
});

test.each(["*/5 * * * *", "* * * * *"])("the unquoted cron line %s gets advice", async (line) => {
  const text = github.replace("on: push", `on:\n  schedule:\n    - cron: ${line}`);
  expect(await lint(text)).toEqual({ code: 2, output: expect.stringContaining("needs quotes") });
});
