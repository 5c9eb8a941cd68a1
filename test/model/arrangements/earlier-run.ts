/** The finished run that the subject of a scenario reuses. */
import type { JobStatus } from "#api/kinds/workflow-run.ts";
import { workflowRuns } from "#api/resources.ts";
import { namespace } from "./pool.ts";
import type { WorkflowFixture } from "./workflow-fixture.ts";

export const reuse = { name: "earlier" };

/** Creates the earlier run with the subject's definition, and ends it with these jobs. */
export async function finishEarlierRun(fixture: WorkflowFixture, jobs: Record<string, JobStatus>): Promise<void> {
  const { plane, options } = fixture;
  const { reuse: _, ...spec } = options.spec;
  const metadata = { ...reuse, namespace };
  await plane.create(workflowRuns, { metadata, spec: { ...spec, suspend: true } });
  await fixture.until(async () => (await plane.find(workflowRuns, reuse.name))?.status?.phase === "Suspended");

  const api = plane.client.of(workflowRuns);
  const run = await api.get(metadata);
  await api.update({ ...run, status: { ...run.status, phase: "Failed", jobs } }, "status");
}
