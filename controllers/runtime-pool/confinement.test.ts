import { expect, test } from "vitest";
import type { RuntimeSpec } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import type { Pod } from "#kube/builtin.ts";
import { observeConfinement, withConfinement } from "./confinement.ts";

/** The ABI that a Pod has reported, or why it has not. */
type PodState = number | "starting" | "old";

function observe(confinement: NonNullable<RuntimeSpec["confinement"]>, states: readonly PodState[]) {
  const pods: Pod[] = states.map((state, index) => ({
    metadata: {
      uid: `${index}`,
      name: `p${index}`,
      labels: state === "old" ? {} : { [labels.confinement]: confinement },
    },
    spec: { containers: [], nodeName: `node${index}` },
  }));
  const runtime = {
    metadata: { uid: "u", name: "bash" },
    spec: { confinement, template: { spec: { containers: [] } } },
  };
  return observeConfinement(runtime, pods, (pod) => {
    const abi = states[pods.indexOf(pod)];
    return typeof abi === "number" ? { abi, problem: abi === 0 ? "no Landlock" : "" } : undefined;
  });
}

test.each<[PodState[], string, string, RegExp]>([
  [[7, 6, "starting"], "True", "Confined", /ABI 6 .* blocks signals/],
  [[6, 3], "True", "PartlyConfined", /ABI 3 .* can signal each other$/],
  [[2], "True", "PartlyConfined", /truncate/],
  [[6, 0, "old"], "False", "LandlockUnavailable", /^Pod p1 on node node1 cannot confine Runs: no Landlock$/],
  [[6, "old"], "False", "ConfinementPending", /not been replaced/],
  [["starting"], "Unknown", "ConfinementPending", /no shared Pod/],
])("the condition for the Pods %j is %s, with the reason %s", (states, status, reason, message) => {
  expect(observe("BestEffort", states)).toEqual({
    condition: { status, reason, message: expect.stringMatching(message) },
  });
});

test("a node without Landlock degrades a Runtime that requires confinement", () => {
  expect(observe("Required", [6, 0]).problem?.reason).toBe("LandlockUnavailable");
});

test("disabling confinement removes the condition", () => {
  const status = withConfinement({}, observe("Required", [6]), 0);
  expect(status.conditions).toHaveLength(1);
  expect(withConfinement(status, observe("Disabled", [6]), 1).conditions).toEqual([]);
});
