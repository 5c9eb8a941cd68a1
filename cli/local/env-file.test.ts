import { parseEnv } from "node:util";
import { expect, test } from "vitest";
import { fakeEnvironment, fakeFiles } from "../testing/fake-environment.ts";
import { parseEnvFile } from "./env-file.ts";
import { readSecrets } from "./secrets.ts";

const parse = (text: string) => Object.fromEntries(parseEnvFile(".secrets", text));

test.each([
  ["A=blue#horse7", "blue#horse7"],
  ["A=#first", "#first"],
  ["A=https://host/#top # a comment", "https://host/#top"],
  ["A=a\t# a comment", "a"],
  ["A= # a comment", ""],
])("# starts a comment only after whitespace: %j", (text, value) => expect(parse(text)).toEqual({ A: value }));

test.each([
  " export  A = b c \n\n  # comment\nB=\nC=a=b",
  `A="a # b" # comment\nB=' x '\nC=\`it's "so"\``,
  String.raw`A="a\nb\t"`,
  String.raw`A='a\nb'`,
  'A="first\n# second\nB=third"\nC=1',
  'A={"a":"b"}',
  'A="unclosed\nB=1',
  "A=1\nA=2",
])("quoting works as in Node: %j", (text) => expect(parse(text)).toEqual(parseEnv(text)));

test.each([
  ["A=1\nhorse==!\n-horse", ".secrets:3: expected NAME=value"],
  ["KEY=-----BEGIN\rhorse\r", ".secrets:2: expected NAME=value"],
  ['A="say \\"horse\\""', '.secrets:1: unexpected text after the closing "'],
  ["A='horse'#7", ".secrets:1: unexpected text after the closing '"],
  ["A\0=\0horse", ".secrets:1: the file contains NUL characters"],
])("a line that would lose data is rejected without being quoted: %j", (text, message) => {
  expect(() => parse(text)).toThrow(message);
  expect(() => parse(text)).not.toThrow("horse");
});

const sample = 'A=blue#hörse\n# comment\nB="two\nlines"\n';

test.each([
  ["CR", Buffer.from(sample.replaceAll("\n", "\r"))],
  ["CRLF and a byte order mark", Buffer.from(`\uFEFF${sample.replaceAll("\n", "\r\n")}`)],
  ["UTF-16LE", Buffer.from(`\uFEFF${sample.replaceAll("\n", "\r\n")}`, "utf16le")],
  ["UTF-16BE", Buffer.from(`\uFEFF${sample}`, "utf16le").swap16()],
])("--secret-file reads a file with %s", async (_, bytes) => {
  const { env } = fakeEnvironment({ ...fakeFiles({}), read: async () => bytes });
  const secrets = await readSecrets({ secretFile: ".secrets" }, env);
  expect(Object.fromEntries(secrets)).toEqual({ A: "blue#hörse", B: "two\nlines" });
});
