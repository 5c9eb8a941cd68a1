import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { lastRelease } from "#test/support/releases.ts";
import { readSurface } from "./read-surface.ts";
import { sdkElements } from "./sdk-surface.ts";
import { breakingChanges, type Element, type Schema, schemaElements } from "./surface.ts";

test("everything in the last release still exists and accepts as much, apart from the accepted breaks", async () => {
  const lines = readFileSync(`test/compatibility/${lastRelease}.jsonl`, "utf8").trim().split("\n");
  const changes = breakingChanges(
    lines.map((line): Element => JSON.parse(line)),
    await readSurface(),
  );

  const accepted = readFileSync("test/compatibility/accepted-breaks.txt", "utf8").match(/^[^#\n].*/gm) ?? [];
  expect(changes.toSorted()).toEqual(accepted.toSorted());
});

test.each<[wide: Schema, narrow: Schema]>([
  [{ properties: { a: {} } }, {}],
  [{ properties: { a: {} } }, { properties: { a: {} }, required: ["a"] }],
  [{ items: { maxLength: 2 } }, { items: { maxLength: 1 } }],
  [{}, { minimum: 0 }],
  [{ default: 1 }, {}],
  [{ enum: [1, 2] }, { enum: [2] }],
  [{ anyOf: [{ const: "a" }, { const: "b" }] }, { anyOf: [{ const: "b" }] }],
])("the schema %j can replace %j, but not the reverse", (wide, narrow) => {
  expect(breakingChanges(schemaElements("x", narrow), schemaElements("x", wide))).toEqual([]);
  expect(breakingChanges(schemaElements("x", wide), schemaElements("x", narrow))).toHaveLength(1);
});

test.each([
  ["ts", "f(a: string): void", "f(\n  b: string | URL,\n  c?: () => void,\n): void", 0],
  ["ts", "f(a: string): void", "f(a: string, b: number): void", 1],
  ["ts", "f(a: Map<A, B> | URL): void", "f(a: URL): void", 1],
  ["ts", "f(): Promise<A>", "f(): A", 1],
  ["ts", "readonly f?: string", "readonly f: string", 1],
  ["python", "def f(self, *, a: int = 1) -> None", "def f(self, *, b: str = '', a: int = 1) -> None", 0],
  ["python", "def f(self, a: int = 1) -> None", "def f(self, *, a: int = 1) -> None", 1],
  ["python", "def f(self, a: int = 1) -> None", "def f(self, b: int = 1) -> None", 1],
  ["python", "class f(A, B)", "class f(A)", 1],
])("in %s, changing %j to %j breaks %d things", (language, before, after, count) => {
  const read = (signature: string) => sdkElements(`### Options.f\n\n\`\`\`${language}\n${signature}\n\`\`\``);
  expect(breakingChanges(read(before), read(after))).toHaveLength(count);
});
