import { expect, test } from "vitest";
import { expectPrinted, hostileText, rejections } from "../testing/programs.ts";

const same = (value: string) => value;
const print = (what: string) => `process.stdout.write(${what})`;

const contexts: Record<string, { script: string; want: (value: string) => string }> = {
  "a value is a string": { script: print("@"), want: same },
  "joined with text": { script: print(`"'v" + @ + '"//'`), want: (v) => `'v${v}"//` },
  "in a template": {
    script: print("`a '@' \\` \\${x} ${`b@` + (() => { return @ })()}`"),
    want: (v) => `a '${v}' \` \${x} b${v}${v}`,
  },
  "after comments with quotes": { script: `// it's @\n/* "@ */ ${print("@")}`, want: same },
  "after regular expressions with quotes": {
    script: `const a = /["'\`/]/.test("x") ? 1 : 4 / 2 / 1; if (/'/.test("a")) { }\n${print("a + @")}`,
    want: (v) => `2${v}`,
  },
  "after a regular expression that follows a blank": {
    script: `const a = ( /'/.test("'") ); ${print("a + @")}`,
    want: (v) => `true${v}`,
  },
  "after a division that follows a blank": {
    script: `const a = 8 / 2; ${print("a + @")} // x/y`,
    want: (v) => `4${v}`,
  },
  "after divisions": { script: `const a = [8][0] / 2 + (4) / 2; ${print("a + @ + 'x/y'")}`, want: (v) => `6${v}x/y` },
};

test.each(Object.entries(contexts))("Node: %s", (_, { script, want }) =>
  expectPrinted("node", script, want, hostileText),
);

const rejected: Record<string, { script: string; want: RegExp }> = {
  "in a string": { script: `console.log("v@")`, want: /inside a quoted JavaScript string/ },
  "in a string with single quotes": { script: `console.log('v@')`, want: /inside a quoted JavaScript string/ },
  "in a string inside a template": { script: "console.log(`${'@'}`)", want: /inside a quoted JavaScript string/ },
  "in a regular expression": { script: `x.replace(/a[/]@/g, "")`, want: /inside a regular expression/ },
  "after a backslash in a template": { script: "console.log(`\\@`)", want: /preceded by a backslash/ },
  "after a string that is not closed": { script: `f(@)\nx = 'a`, want: /^2:5: this string is not closed/ },
  "after a template that is not closed": { script: "f(@)\nx = `a", want: /^2:5: this template is not closed/ },
  "after a regular expression that is not closed": {
    script: "f(@)\nx = /a",
    want: /^2:5: this regular expression is not closed/,
  },
};

test.each(Object.entries(rejected))("rejected in Node: %s", (_, { script, want }) => {
  expect(rejections("node", script)).toEqual([expect.stringMatching(want)]);
});
