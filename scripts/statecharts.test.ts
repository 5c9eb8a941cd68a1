import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createMachine } from "xstate";
import { type Reason, reasons } from "#api/status/reasons.ts";
import { lifecycles } from "#machines/index.ts";
import { describe } from "#machines/lib/describe.ts";
import { renderAll, testsOf } from "./statecharts.ts";

const root = join(import.meta.dirname, "..");
const files = await renderAll();

test.each([...files])("%s matches the machines (run npm run generate)", (path, text) => {
  expect(readFileSync(join(root, path), "utf8")).toBe(text);
});

test.each(lifecycles)("every test that the page of $name links to exists", (lifecycle) => {
  for (const [path] of testsOf(lifecycle)) expect(existsSync(join(root, path)), path).toBe(true);
});

test.each(lifecycles)(
  "the page of $name has diagram, writers, every reason with its meaning, and tests",
  ({ name, machine, persistence }) => {
    const page = files.get(`docs/statecharts/${name}.md`) ?? "";
    expect(page).toContain(`](${name}.svg)`);
    for (const heading of ["States", "Transitions", "Reasons", "Tests"]) {
      expect(page).toContain(`\n## ${heading}\n`);
    }
    expect(page.includes("\n## Allowed phase changes\n")).toBe(persistence !== undefined);

    expect(page.match(/^\| `\w+` \|[^|]*\| {2}\| {2}\|$/gm), "events without an observer or a sender").toBeNull();
    expect(page.match(/^\| `[a-z]\w+` \| {2}\|$/gm), "guards without a comment").toBeNull();
    for (const reason of describe(machine).transitions.flatMap((transition) => transition.reasons)) {
      expect(page).toContain(`| \`${reason}\` | ${reasons[reason as Reason].meaning} |`);
    }
  },
);

test("changing a statechart makes its page stale", async () => {
  const run = lifecycles.find(({ name }) => name === "run");
  if (run === undefined) throw new RangeError("run");

  const config = run.machine.config as { states: Record<string, { description?: string }> };
  const states = { ...config.states, Pending: { ...config.states.Pending, description: "Sleeps." } };
  const other = createMachine({ ...config, states } as Parameters<typeof createMachine>[0]).provide(
    run.machine.implementations as Parameters<typeof run.machine.provide>[0],
  );
  const changed = (await renderAll([{ ...run, machine: other }])).get("docs/statecharts/run.md");
  expect(changed).toContain("Sleeps.");
  expect(changed).not.toBe(files.get("docs/statecharts/run.md"));
});

test("a removed statechart leaves no page behind", () => {
  const found = readdirSync(join(root, "docs/statecharts")).map((name) => `docs/statecharts/${name}`);
  expect(found.sort()).toEqual([...files.keys()].filter((path) => path.startsWith("docs/")).sort());
});
