/** The rules are in docs/concepts/failures.md#continue-with-fixed-code. */
import { expect } from "vitest";
import type { FetchedSource } from "#api/kinds/git-source.ts";
import type { JobSpec } from "#api/kinds/job.ts";
import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import type { WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { compareJobId } from "#api/workflows/reuse.ts";
import type { Compiled, WorkflowPlan } from "#workflows/plan.ts";
import { withCompareJob } from "#workflows/reuse/compare-job.ts";
import { templatesIn } from "#workflows/templates/collect-templates.ts";
import { artifact, job, step } from "../arrangements/workflow-fixture.ts";
import { booleans, namesOf, testCombinations } from "./job-combinations.ts";
import { claimStore, compiled, now, owner, runtimeWith } from "./job-objects.ts";

const git = { repoURL: "https://git.example.com/team/app", "runs-on": "bash" };
const reused = { name: "earlier", uid: "earlier-uid", attempt: 1 };
const withStore = { runtimeOf: () => runtimeWith({ artifactStore: claimStore }) };
const plain = job([step("test")]);

const planOf = (plan: Compiled<WorkflowPlan>): WorkflowPlan => (plan.ok ? plan.plan : expect.unreachable());

const kinds = {
  steps: ["job", plain, "Queued"],
  matrix: ["job-matrix", job([step("test")], { strategy: { matrix: { n: [1, 2] } } }), "Running"],
  call: ["job-workflow", { uses: "inner" }, "Queued"],
} satisfies Record<string, readonly [string, JobSpec, string]>;

const plans = {
  "is not needed": undefined,
  "does not exist yet": reused,
  "is stored": { ...reused, jobs: [] },
  "is confirmed": { ...reused, jobs: [], confirmed: true },
};

const selections = {
  "all jobs": undefined,
  "the job": ["other", "build"],
  "a dependent": ["other", "last"],
  "a dependency": ["first"],
  "an unrelated job": ["other"],
};

testCombinations(
  "whether a job waits for the plan, is left out, or starts",
  { kind: namesOf(kinds), plan: namesOf(plans), selection: namesOf(selections), isStopping: booleans },
  ({ kind, plan, selection, isStopping }) => {
    const [statechart, spec, started] = kinds[kind];
    const reuse = plans[plan];
    const onlyJobs = selections[selection];
    const build = { ...spec, needs: "first", if: "always()" };
    const jobs = {
      first: plain,
      other: plain,
      build,
      next: { ...plain, needs: "build" },
      last: { ...plain, needs: "next" },
    };

    const ancestors: Record<string, string[]> = { build: ["first"], last: ["next", "build", "first"] };
    const isPending = reuse !== undefined && plan !== "is confirmed" && !isStopping;
    const isLeftOut = selection === "a dependency" || selection === "an unrelated job";
    return {
      statechart: statechart as "job",
      status: { phase: "Waiting" },
      objects: {
        plan: compiled({ jobs }),
        spec: onlyJobs ? { onlyJobs } : {},
        jobs: { first: { phase: "Succeeded" } },
        run: {
          ...(reuse && { reuse }),
          ...(isStopping && { phase: "Stopping", reason: "Stopped", message: "enough" }),
        },
      },
      reports: {
        NEEDS_SEEN: {
          needs: ["Succeeded"],
          ...(isPending && { isReusePending: true }),
          ...(onlyJobs && {
            selection: {
              id: "build",
              isImplicit: false,
              onlyJobs: onlyJobs.map((id) => ({ id, ancestors: ancestors[id] ?? [] })),
            },
          }),
          now,
        },
      },
      leadsTo: isPending ? "Waiting" : isLeftOut ? "Skipped LeftOut" : started,
    };
  },
);

const folder = (digit: string) => ({
  ...artifact("files"),
  type: "Directory" as const,
  digest: `sha256:${digit.repeat(64)}`,
});

interface Version {
  readonly source?: NonNullable<WorkflowSpec["source"]>;
  readonly status?: Pick<WorkflowRunStatus, "commit" | "gitSources">;
  /** Versions with the same files have the same value. */
  readonly files?: string;
}

function fetched(digit: string, archive: string, directory?: string): Version {
  const commit = digit.repeat(40);
  const source = { git: { ...git, ...(directory && { directory }) } };
  const entry: FetchedSource = { git: { ...source.git, commitSHA: "HEAD" }, commit, artifact: folder(archive) };
  return { source, status: { commit, gitSources: [entry] }, files: `${commit}/${directory}` };
}

const versions = {
  "a folder": { source: { artifact: folder("1") }, files: "1" },
  "another folder": { source: { artifact: folder("2") }, files: "2" },
  "a commit": fetched("a", "3"),
  "another archive of that commit": fetched("a", "4"),
  "a directory of that commit": fetched("a", "5", "docs"),
  "another commit": fetched("b", "6"),
  "a commit that is not fetched": { source: { git } },
} satisfies Record<string, Version>;

const earlierWork = {
  "no job": {},
  "a job without packages": { jobs: { build: { phase: "Succeeded" } } },
  "a job with packages": { jobs: { build: { phase: "Succeeded", reads: { installations: ["a"] } } } },
} satisfies Record<string, Partial<WorkflowRunStatus>>;

testCombinations(
  "whether the sources are compared",
  {
    before: [...namesOf(versions), "a deleted run" as const],
    after: namesOf(versions),
    isSelected: booleans,
    work: namesOf(earlierWork),
  },
  ({ before, after, isSelected, work }) => {
    const old: Version | undefined = before === "a deleted run" ? undefined : versions[before];
    const current: Version = versions[after];
    const specOf = ({ source }: Version) => ({ ...(source && { source }), jobs: { build: plain } });
    const run = { ...owner, status: { phase: "Failed" as const, ...earlierWork[work], ...old?.status } };
    const definition = old && { spec: specOf(old), templates: templatesIn({ workflows: [], actions: [] }) };
    const earlier = definition
      ? { run, compiled: { run, definition, plan: planOf(compiled(definition.spec)), inputs: {} } }
      : {};
    const reuse = { ...reused, comparedOn: "bash" };

    const isSame = current.files === old?.files && work !== "a job with packages";
    return {
      status: { phase: "Waiting" },
      objects: {
        plan: { ok: true, plan: withCompareJob(planOf(compiled(specOf(current))), reuse) },
        id: compareJobId,
        spec: isSelected ? {} : { onlyJobs: ["build"] },
        run: { reuse, ...current.status },
        observed: { ...withStore, earlier },
      },
      reports: {},
      leadsTo: current.files === undefined ? "Waiting" : isSame ? "Skipped LeftOut" : "Queued",
    };
  },
);

testCombinations(
  "that the Git source is fetched before the plan exists",
  { isSelected: booleans },
  ({ isSelected }) => ({
    status: { phase: "Waiting" },
    objects: {
      plan: compiled({ source: { git }, jobs: { build: plain } }),
      id: "source",
      spec: isSelected ? {} : { onlyJobs: ["build"] },
      run: { reuse: reused },
      observed: withStore,
    },
    reports: {
      NEEDS_SEEN: {
        needs: [],
        ...(!isSelected && {
          selection: { id: "source", isImplicit: true, onlyJobs: [{ id: "build", ancestors: [] }] },
        }),
        now,
      },
    },
    leadsTo: "Queued",
  }),
);
