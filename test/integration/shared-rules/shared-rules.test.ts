/** Checks every shared rule against every kind of work. docs/development/recipes.md explains how to add a column. */
import { describe, expect, test } from "vitest";
import { kindRecords } from "#api/kind-records.ts";
import { Mode } from "#api/kinds/run-program.ts";
import { addOnNames } from "#test/support/sources.ts";
import { batches } from "./batches.ts";
import { e2b } from "./e2b.ts";
import { Fixture } from "./fixture.ts";
import { functions } from "./functions.ts";
import { github } from "./github.ts";
import { type Column, type Rule, rules } from "./rules.ts";
import { sessions } from "./sessions.ts";
import { steps } from "./steps.ts";

const columns = { steps, sessions, e2b, functions, batches, github } satisfies Record<string, Column>;

type ColumnName = keyof typeof columns;

const columnOfMode: Record<string, ColumnName> = { task: "steps", session: "sessions", function: "functions" };

const columnOfKind: Record<string, ColumnName | "runs no work"> = {
  runs: "steps",
  workflows: "steps",
  actions: "steps",
  workflowruns: "steps",
  persistentworkspaces: "steps",
  sessionsnapshots: "sessions",
  functions: "functions",
  batches: "batches",
  runtimes: "runs no work",
  workflowactions: "runs no work",
};

test("every Run mode, kind and add-on has a column", () => {
  expect(Object.keys(columnOfMode).sort()).toEqual(Object.keys(Mode.properties).sort());
  expect(Object.keys(columnOfKind).sort()).toEqual(Object.keys(kindRecords).sort());
  expect(Object.keys(columns).sort()).toEqual(["steps", ...addOnNames()].sort());
});

// Five clusters share this process, and some cells read more than 20 MB of logs.
const timeout = 300_000;

describe.concurrent.for(Object.entries(columns))("%s", ([, column]) => {
  for (const rule of Object.keys(rules) as Rule[]) {
    const title = `${rule}: ${rules[rule]}`;
    const cell = column[rule];
    if (typeof cell === "function") {
      test(title, { timeout }, async ({ expect }) => {
        await using fixture = await Fixture.start(expect);
        await cell(fixture);
      });
    } else {
      test(`${title} (does not apply)`, ({ expect }) => expect(cell.doesNotApply).toMatch(/^\S+( \S+){4,}\.$/));
    }
  }
});
