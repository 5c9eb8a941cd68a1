import fc from "fast-check";
import { expect, test } from "vitest";
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { dueEffects, type Effect } from "./effects.ts";

const versions = fc.record({ attempt: fc.constantFrom(1, 2), collision: fc.nat(1) });

test("a reconcile creates only the children in its final status, once each, and the workspace first", () => {
  const property = fc.property(
    fc.array(versions),
    versions,
    fc.constantFrom("Running", "Failed"),
    fc.boolean(),
    (earlier, last, phase, inAction) => {
      const nameOf = ({ attempt, collision }: typeof last) => `child-${attempt}-${collision}`;
      const effectsOf = (version: typeof last): Effect[] => [
        { type: "createWorkspace", job: "build", ...version },
        {
          type: "createRun",
          job: "build",
          step: "one",
          runName: nameOf(version),
          ...(inAction && { parent: "action" }),
        },
        { type: "createChild", job: "call", name: nameOf(version) },
      ];
      const first = { name: "first", phase: "Succeeded" } as const;
      const steps = [first, { name: "one", phase, runName: nameOf(last) }];
      const jobs: Record<string, JobStatus> = {
        build: { phase, ...last, steps: inAction ? [first, { name: "action", phase, steps }] : steps },
        call: { phase, workflowRunName: nameOf(last) },
      };
      const emitted = [...earlier, last].flatMap((version) => effectsOf(version).reverse());
      expect(dueEffects(emitted, { phase: "Running", jobs })).toEqual(phase === "Running" ? effectsOf(last) : []);
    },
  );
  fc.assert(property);
});
