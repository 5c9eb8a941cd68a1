import { expect, test } from "vitest";
import { expectPrinted, hostileText, rejections } from "../testing/programs.ts";

const same = (value: string) => value;

/** Write to Python's byte stream, so that line endings are preserved. */
const print = (what: string) => `import sys; sys.stdout.buffer.write((${what}).encode())`;

const contexts: Record<string, { script: string; want: (value: string) => string }> = {
  "a value is a string": { script: print("@"), want: same },
  "joined with text": { script: print(`"'v" + @ + '"#'`), want: (v) => `'v${v}"#` },
  "as a key and an argument": {
    script: print(`{@: "x"}[@] + "%s" % @ + str(len(@))`),
    want: (v) => `x${v}${[...v].length}`,
  },
  "after a comment with a quote": { script: `x = 1  # it's @\n${print("@")}`, want: same },
  "after strings with quotes in them": {
    script: `a = "it's # \\" '" + '\\\\' + r"\\" r'\\''\n${print("@")}`.replace(
      `r"\\" r'\\''`,
      `r'\\"' + rb'\\"'.decode()`,
    ),
    want: same,
  },
  "after strings of several lines": {
    script: `"""it's "quoted" \\"""\n"""\nb = f'''{"x"!r:>{3}} it's'''\n${print("@")}`,
    want: same,
  },
  "after a formatted string": { script: `a = f"{{it's}} {'y'} {1:>{2}}"\n${print("@")}`, want: same },
  "after a name that ends like a prefix": { script: `buf = 1; a = [buf]\n${print(`"f" + @`)}`, want: (v) => `f${v}` },
  "with a line to begin with": { script: `#!/usr/bin/env python3\n${print("@")}`, want: same },
};

test.each(Object.entries(contexts))("Python: %s", (_, { script, want }) =>
  expectPrinted("python", script, want, hostileText),
);

const rejected: Record<string, string> = {
  "in a string": `print("v@")`,
  "in a string with single quotes": `print('v@')`,
  "in a raw string": `print(r'\\@')`,
  "in a string of several lines": `print("""\n"@""")`,
  "in the text of a formatted string": `print(f"v@")`,
  "in the code of a formatted string": `print(f"{'a' + @}")`,
};

test.each(Object.entries(rejected))("rejected in Python: %s", (_, script) => {
  expect(rejections("python", script)).toEqual([expect.stringMatching(/cannot appear inside a Python string/)]);
});

test("an unterminated string is reported with its position", () => {
  expect(rejections("python", `x = @\ny = "a\nz = 1`)).toEqual([
    expect.stringMatching(/^2:5: this string is not closed/),
  ]);
  expect(rejections("python", `x = @\ny = f"{a`)).toEqual([expect.stringMatching(/^2:5: this string is not closed/)]);
});
