// @vitest-environment jsdom
// Mermaid needs a DOM to sanitize labels.
import mermaid from "mermaid";
import { expect, test } from "vitest";
import { lifecycle } from "#machines/index.ts";
import { CodeReader } from "./code.ts";
import { compareStatecharts } from "./compare.ts";
import { picture } from "./picture.ts";
import { readStatechart } from "./statechart.ts";

const samples = { starts: [], events: [], essence: () => undefined };
const reader = new CodeReader(import.meta.dirname);
const read = (name: string) => readStatechart("example", lifecycle(name).machine, samples, reader);

test("Mermaid can parse added, removed and changed parts, and names with special characters", async () => {
  const gate = read("step-gate");
  const transitions = gate.transitions.map((transition) => ({ ...transition, guard: 'a "b" <c> | #d', reopens: true }));
  const [diff] = compareStatecharts([read("step")], [{ ...gate, transitions }]);
  const text = (diff && picture(diff)) ?? "";
  for (const sign of ['"+ ', '"− ', '"~ ']) expect(text).toContain(sign);
  await expect(mermaid.parse(text)).resolves.toMatchObject({ diagramType: "flowchart-v2" });
});

test("a transition between substates connects those substates, inside their phase", async () => {
  const workspace = read("persistent-workspace");
  const transitions = workspace.transitions.filter(
    ({ substate }) => substate?.from !== "Usable" || substate.to !== "Saving",
  );
  const [diff] = compareStatecharts([workspace], [{ ...workspace, transitions }]);
  const text = (diff && picture(diff)) ?? "";

  expect(text).toContain('subgraph p0["Bound"]\n    s0("Usable")\n    s1("Saving")');
  expect(text).toMatch(/s0 -\.->\|"− SAVE_NEEDED.*"\| s1$/m);
  expect(text).toMatch(/"BIND .*"\| s0$/m);
  await expect(mermaid.parse(text)).resolves.toMatchObject({ diagramType: "flowchart-v2" });
});
