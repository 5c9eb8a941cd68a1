import { expect, test } from "vitest";
import { checkEntries, type SharedFile, sharedLimits } from "./entries.ts";

/** An earlier Run wrote the first line. */
function check(written: string, value = "", file: SharedFile = "env") {
  const content = Buffer.from(`OLD=1\n${written}`, "latin1");
  const checked = checkEntries(file, content, { values: [value], earlierLines: 1 });
  expect(checkEntries(file, checked.content).problem).toBeUndefined();
  return { ...checked.problem, keys: checked.entries.map(({ key }) => key).join() };
}

test.each([
  ["a second line", "T=a\nX=1\n", "a\nX=1"],
  ["a leading line break", "T=\nX=1\n", "\nX=1"],
  ["a line after prose", "T=a\n\nsome prose\nX=1\n", "a\n\nsome prose\nX=1"],
  ["a value in an invalid entry", "my title=a\nX=1\n", "a\nX=1"],
  ["a guessed delimiter", "T<<EOF\nEOF\nX=1\nY<<EOF\nEOF\n", "EOF\nX=1\nY<<EOF"],
  ["a block that hides later entries", "T=a\nX<<E\nDRY_RUN=1\n", "a\nX<<E"],
  ["a truncated value", "T=a\nX=1\n", "a\nX=1234\nmore"],
  ["a trimmed value", "T=a\nX=1\n", " a\r\nX=1\r\n"],
  ["escapes that sh expands", "T=a\tb\nX=1\n", "a\\tb\\012X=1"],
  ["an unquoted variable in sh", "T=a b\nX=1 2\n", "a   b\\nX=1 \t2"],
  ["a hexadecimal escape", "T=a\nX=1\n", "a\\x0aX=1"],
  ["a Unicode escape", "T=a\\1\nX=1\n", "a\\1\\u000aX=1"],
  ["an escape in a printf format", "T=a?\nX=1\n", "a\\?\\U0000000aX=1"],
  ["a field of a JSON document", "T=a\nX=1\n", JSON.stringify({ commits: [{ title: "a\nX=1" }] })],
  ["a word of words()", "T=a\nX=1\n", "text\x1fa\nX=1\x1f"],
])("%s is an injection", (_, written, value) => {
  expect(check(written, value)).toMatchObject({ isInjection: true, keys: "OLD" });
});

test("a value cannot add a directory", () => {
  expect(check("/opt/a\n/tmp/bin\n", "a\n/tmp", "path").isInjection).toBe(true);
});

test.each([
  ["a list of entries", "A=1\nB=2\n", "A=1\nB=2"],
  ["a list after a blank line", "\nA=1\nB=2\n", "\nA=1\nB=2\n"],
  ["a list in a JSON document", "A=1\nB=2\n", JSON.stringify({ separator: "\n", list: "A=1\nB=2" })],
  ["a value in a block", "A<<E\na\nB=2\nE\nB=2\n", "a\nB=2"],
  ["the first line of a value", "A=a\nB=2\n", "a\n\nmore"],
  ["a value that matches an earlier Run's line", "A=2\nB=2\n", "1\nA=2"],
])("%s is accepted", (_, written, value) => {
  expect(check(written, value)).toEqual({ keys: "OLD,A,B" });
});

test.each([
  ["is neither", "horse\nA=1\n"],
  ["NUL", "X=\0\nA=1\n"],
  ["UTF-8", "X=\xff\nA=1\n"],
  ["closing delimiter", "A=1\nT<<E\nX=1\n"],
  ["is missing", "A=1\nT<<\nX=1\n"],
  ["the file exceeds", `A=1\nX=${"x".repeat(sharedLimits.totalBytes)}`],
])("the other entries are kept after the error '%s'", (message, written) => {
  expect(check(written)).toEqual({ isInjection: false, message: expect.stringContaining(message), keys: "OLD,A" });
});

test("a PEM key is a malformed entry, and its padding does not become a variable", () => {
  const key = "-----BEGIN KEY-----\nabc==\n-----END KEY-----";
  const checked = checkEntries("env", Buffer.from(`KEY=${key}\n`), { values: [], secrets: [key], earlierLines: 0 });
  expect(checked).toMatchObject({ entries: [], problem: { isInjection: false } });
});
