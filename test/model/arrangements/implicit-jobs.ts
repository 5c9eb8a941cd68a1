/** Scenarios for the jobs that kruntimes adds to a run, in which these jobs have nothing to do. */
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { workflowRuns } from "#api/resources.ts";
import { gitSourceArtifact, sourceJobId } from "#api/sources/git.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import { type JobEvent, restoreJob } from "#machines/job/machine.ts";
import { alreadyFetched, noChanges, trueIf } from "../samples/turns.ts";
import type { Scenario } from "./arranged.ts";
import { finishEarlierRun, reuse } from "./earlier-run.ts";
import { namespace } from "./pool.ts";
import { artifact, job, runName, step, WorkflowFixture } from "./workflow-fixture.ts";

const git = { repoURL: "https://git.example.com/team/app", commitSHA: "main", "runs-on": "bash" };
const workflow: WorkflowSpec = { source: { git }, jobs: { build: job([step("test")]) } };
const files = { ...artifact(gitSourceArtifact), type: "Directory" } as const;

/** Records the Workflow's source in a run, as if another job had fetched it. */
export async function provideSource(fixture: WorkflowFixture, name = runName): Promise<void> {
  const commit = alreadyFetched.fetchedCommit;
  const status = { commit, gitSources: [{ git, commit, artifact: files }] };
  await fixture.plane.client.of(workflowRuns).patch({ name, namespace }, { status }, { subresource: "status" });
}

/** The run is suspended, so its jobs wait until the arrangement provides the source. */
function scenario(name: string, id: string, event: JobEvent): Scenario<WorkflowFixture, JobEvent> {
  const start = restoreJob(undefined);
  const isReused = id === compareJobId;
  return {
    name,
    start,
    hasNeighbours: true,
    events: (snapshot) => (snapshot === start ? [event] : []),
    async build() {
      const spec = { workflowRef: { name: "app" }, suspend: true, ...(isReused && { reuse }) };
      const fixture = new WorkflowFixture(
        { spec, workflows: { app: workflow } },
        ({ status }) => status?.jobs?.[id]?.phase,
      );
      await fixture.start();
      if (isReused) {
        await finishEarlierRun(fixture, { build: { phase: "Succeeded" } });
        await provideSource(fixture, reuse.name);
        await fixture.plane.settle();
      }

      await fixture.exists();
      await fixture.until(async () => (await fixture.subject()).status?.phase === "Suspended");
      return fixture;
    },
  };
}

export const implicitJobScenarios = [
  scenario("a job whose source is already fetched", sourceJobId, alreadyFetched),
  scenario("a comparison of equal sources", compareJobId, { ...trueIf, comparison: noChanges }),
];
