import fc from "fast-check";
import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { controllerReference } from "#kube/builtin.ts";
import { job, namespace } from "#test/support/action-fixture.ts";
import { forAllWithFixture } from "#test/support/fixture-property.ts";
import { maxLevels } from "#workflows/templates/uses.ts";
import { type Family, familyOf } from "./family.ts";

/** The index of each run's owner. An index beyond the list means no owner. */
const ownerships = fc.array(fc.nat(6), { minLength: 5, maxLength: 6 });

test("ancestors and descendants agree up to the nesting limit, even if owner references form a cycle", () =>
  forAllWithFixture(ownerships, 6, async (owners, { plane }) => {
    const created: WorkflowRun[] = [];
    for (const n of owners.keys())
      created.push(
        await plane.create(workflowRuns, {
          metadata: { name: `run-${n}`, namespace },
          spec: { jobs: { a: job(["one"]) } },
        }),
      );
    const ancestorsOf = (n: number, level = 1): number[] => {
      const owner = owners[n] ?? owners.length;
      return owner < owners.length && level < maxLevels ? [owner, ...ancestorsOf(owner, level + 1)] : [];
    };
    const runs = await Promise.all(
      created.map(({ metadata }, n) => {
        const ownerReferences = created
          .filter((_, index) => index === owners[n])
          .map((owner) => controllerReference(workflowRuns, owner));
        return plane.client.of(workflowRuns).patch(metadata, { metadata: { ownerReferences } });
      }),
    );
    let family: Family | undefined;
    await plane.start((_, informers) => {
      family = familyOf(informers);
      return [];
    });
    for (const [n, run] of runs.entries()) {
      expect(family?.rootOf(run).metadata.name).toBe(`run-${ancestorsOf(n).at(-1) ?? n}`);
      const descendants = [...owners.keys()].flatMap((other) =>
        ancestorsOf(other)
          .filter((each) => each === n)
          .map(() => `run-${other}`),
      );
      const found = Iterator.from(family?.below(run) ?? []).take(descendants.length + 1);
      expect(Array.from(found, ({ metadata }) => metadata.name).sort()).toEqual(descendants);
    }
  }));
