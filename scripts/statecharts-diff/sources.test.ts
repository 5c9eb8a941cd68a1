import { expect, test } from "vitest";
import { changedFiles } from "./compare-sources.ts";
import { eventSources } from "./event-sources.ts";
import { SourceTree } from "./source-tree.ts";

const files: Readonly<Record<string, string>> = {
  "package.json": JSON.stringify({ imports: { "#api/*": "./api/*", "#machines/*": "./machines/*" } }),
  "api/limits.ts": "export const limit = 1;",
  "cli/main.ts": "export const width = 1;",
  "machines/lib/persist.ts": "export const stored = 1;",
  "machines/lamp.ts": 'import { stored } from "./lib/persist.ts";\nexport const lampMachine = stored;',
  "controllers/lamp/shared.ts": "export const shared = {\n  WORN: () => 1,\n};",
  "controllers/lamp/observe.ts": `import { limit } from "#api/limits.ts";
import type { lampMachine } from "#machines/lamp.ts";
import { shared } from "./shared.ts";
export const observers: Observers<typeof lampMachine, Seen> = {
  ...shared,
  SURGE: () => limit + 1,
};`,
  "controllers/lamp/seen.ts": 'export const see = () => send({ type: "PRESS", volts: 1 });',
  "controllers/pool/plan.ts": "export function plan() { return 1; }",
};

const treeWith = (edits: typeof files = {}) => new SourceTree(new Map(Object.entries({ ...files, ...edits })));
const changesIn = (edits: typeof files) => changedFiles(treeWith(), treeWith(edits));

test.each([
  "controllers/lamp/observe.ts",
  "api/limits.ts",
  "machines/lib/persist.ts",
  "controllers/lamp/new.ts",
  "controllers/pool/plan.ts",
])("notices a change to %s", (file) => {
  expect(changesIn({ [file]: files[file]?.replace("1", "2") ?? "export const added = 1;" })).toEqual([file]);
});

test("reports an import that now resolves to other code", () => {
  const file = "controllers/lamp/observe.ts";
  expect(changesIn({ [file]: files[file]?.replace("{ limit }", "{ max as limit }") ?? "" })).toEqual([file]);
});

test("ignores comments, types, formatting and programs that run no statechart", () => {
  const limits = "export type Limit = number;\n/** Why. */\nexport const limit: Limit =\n  1;";
  expect(changesIn({ "api/limits.ts": limits, "cli/main.ts": "" })).toEqual([]);
});

test("finds the observer or the sender of each event", () => {
  expect(eventSources(treeWith(), "lamp", ["SURGE", "WORN", "PRESS"])).toEqual({
    SURGE: [{ role: "Observer", file: "controllers/lamp/observe.ts", line: 6 }],
    WORN: [{ role: "Observer", file: "controllers/lamp/shared.ts", line: 2 }],
    PRESS: [{ role: "Sender", file: "controllers/lamp/seen.ts", line: 1 }],
  });
});
