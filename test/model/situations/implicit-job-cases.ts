/** The objects for which a job that kruntimes adds to a run has nothing to do. */
import { expect } from "vitest";
import { sourceJobId } from "#api/sources/git.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import type { JobEvent } from "#machines/job/machine.ts";
import { withCompareJob } from "#workflows/reuse/compare-job.ts";
import { templatesIn } from "#workflows/templates/collect-templates.ts";
import { artifact, job, step } from "../arrangements/workflow-fixture.ts";
import { noChanges } from "../samples/turns.ts";
import { type Case, claimStore, compiled, now, type Objects, owner, runtimeWith } from "./job-objects.ts";

const git = { repoURL: "https://git.example.com/team/app", commitSHA: "main", "runs-on": "bash" };
const commit = "a".repeat(40);
const gitSources = [{ git, commit, artifact: { ...artifact("files"), type: "Directory" as const } }];
const spec = { source: { git }, jobs: { build: job([step("test")]) } };
const result = compiled(spec);
const plan = result.ok ? result.plan : expect.unreachable();
const withStore = { runtimeOf: () => runtimeWith({ artifactStore: claimStore }) };

const earlierRun = { ...owner, status: { phase: "Failed" as const, commit, gitSources } };
const definition = { spec, templates: templatesIn({ workflows: [], actions: [] }) };
const earlier = { run: earlierRun, compiled: { run: earlierRun, definition, plan, inputs: {} } };
const reuse = { name: "earlier", uid: "earlier-uid", attempt: 1, comparedOn: "bash" };

const eventsWith = (facts: object): JobEvent[] => [
  { type: "NEEDS_SEEN", needs: [], now },
  {
    type: "IF_EVALUATED",
    value: true,
    checksStatus: false,
    dependencies: [],
    isSuspended: false,
    message: expect.any(String),
    now,
    ...facts,
  },
  { type: "INPUTS_RESOLVED", steps: [expect.any(String)], now },
];

export const implicitJobCases: Record<string, Case<Objects, JobEvent>> = {
  "the source is already fetched": [
    { plan: result, id: sourceJobId, run: { commit, gitSources }, observed: withStore },
    ...eventsWith({ fetchedCommit: commit }),
  ],
  "the reused run has the same source": [
    {
      plan: { ok: true, plan: withCompareJob(plan, reuse) },
      id: compareJobId,
      run: { reuse, commit, gitSources },
      observed: { ...withStore, earlier },
    },
    ...eventsWith({ comparison: noChanges }),
  ],
};
