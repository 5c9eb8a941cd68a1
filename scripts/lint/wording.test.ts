import { expect, test } from "vitest";
import { checkWording } from "./wording.ts";

const lines = (file: string, text: string) => checkWording(file, text).map(({ line }) => line);

test.each([
  "It has a Pod of its own.",
  "The Run goes\non.",
  "The API server refuses it.",
  "You need more rights.",
  "The Run is no session.",
  "The value is a text.",
  "It starts anew.",
])("%j is rejected in the docs", (text) => expect(lines("docs/a.md", `# Title\n${text}`)).toEqual([2]));

test.each([
  "There is no Pod, and the Run is no longer needed.",
  "It is no larger than a text file.",
  "We recommend that the proxy stands in for the server.",
  "The error is connection refused.",
  "Call `refuses()`.",
  "| `a.test.ts`: the server refuses it |",
])("%j is allowed in the docs", (text) => expect(lines("docs/a.md", text)).toEqual([]));

test("a finding names the phrase and its replacement", () => {
  expect(checkWording("README.md", "Mend it.")).toEqual([
    { file: "README.md", line: 1, message: 'write "fix" instead of "Mend"' },
  ]);
});

test("in source code, only strings and JSX text are checked", () => {
  const source = [
    "// é, a comment at work",
    'const rights = { kind: "refuses" };',
    'const a = "it is at work";',
    "const b = `${rights} is no session`;",
    "const c = <p>It goes on</p>;",
  ].join("\n");
  expect(lines("console/web/a.tsx", source)).toEqual([3, 4, 5]);
});

test.each(["cli/a.test.ts", "test/a.ts", "kube/testing/a.ts", "workflows/github/a.ts"])("%s is not checked", (file) =>
  expect(lines(file, 'const a = "it is at work";')).toEqual([]),
);
