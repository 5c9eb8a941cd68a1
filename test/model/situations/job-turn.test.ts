/** When it is a job's turn. The rules are in "Concurrency groups" and "Automatic retries" in docs/reference/workflow-rules.md. */
import type { ConcurrencyStatus, JobStatus } from "#api/kinds/workflow-run.ts";
import { job, step } from "../arrangements/workflow-fixture.ts";
import { booleans, namesOf, testCombinations } from "./job-combinations.ts";
import { ago, compiled, now, planWith } from "./job-objects.ts";

const plain = job([step("a")]);
const started: JobStatus = { phase: "Running", steps: [{ name: "a", phase: "Running", runName: "not-created" }] };

/** Each membership has the reason for which the group rejects the job. */
const memberships = {
  "has not joined": [undefined, undefined],
  waits: [{ phase: "Pending" }, undefined],
  "holds the group": [{ phase: "InProgress" }, undefined],
  "is being replaced": [{ phase: "Cancelling" }, "Superseded"],
  "was replaced": [{ phase: "Cancelled" }, "Superseded"],
  "would wait forever": [{ phase: "Cancelled", reason: "ConcurrencyDeadlock" }, "ConcurrencyDeadlock"],
  "has an invalid group": [{ phase: "Cancelled", group: "" }, "ExpressionFailed"],
} satisfies Record<string, [Partial<ConcurrencyStatus> | undefined, string | undefined]>;

testCombinations(
  "whether a member of a concurrency group waits, starts or fails",
  { membership: namesOf(memberships), isCall: booleans, isSuspended: booleans, backlog: [0, 56] },
  ({ membership, isCall, isSuspended, backlog }) => {
    const [own, reason] = memberships[membership];
    const other = { job: "other", phase: "Cancelled", group: "deploy", joinTime: ago(0), message: "why" } as const;
    const neighbors = Array.from({ length: backlog }, (_, index) => [`job-${index}`, started]);

    const holdsGroup = membership === "holds the group";
    // A call has no workspace, so it waits for a Resume in the queue.
    const starts = holdsGroup && (isCall || !isSuspended);
    return {
      statechart: isCall ? "job-workflow" : "job",
      status: { phase: "Waiting" },
      objects: {
        plan: planWith({ ...(isCall ? { uses: "inner" } : plain), concurrency: { group: "deploy" } }),
        jobs: Object.fromEntries(neighbors),
        run: {
          phase: isSuspended ? "Suspended" : "Running",
          concurrency: own ? [other, { ...other, job: "build", ...own }] : [other],
        },
      },
      reports: {
        GROUP_NOT_HELD: !holdsGroup && reason === undefined && {},
        GROUP_REJECTED: reason !== undefined && { reason, message: "why", now },
        ...(!isCall && { BACKLOG_SEEN: backlog > 0 && { backlog, inGroup: own !== undefined } }),
      },
      leadsTo: reason ? `${reason === "Superseded" ? "Cancelled" : "Failed"} ${reason}` : starts ? "Queued" : "Waiting",
    };
  },
);

testCombinations(
  "whether a stopping job has been replaced",
  { membership: ["has not joined", "holds the group", "is being replaced"], isCall: booleans },
  ({ membership, isCall }) => {
    const [own, reason] = memberships[membership];
    const member = own && { job: "build", group: "deploy", joinTime: ago(0), message: "why", ...own };
    const work = isCall ? { workflowRunName: "child" } : { steps: started.steps ?? [], stopTime: ago(0) };
    return {
      statechart: isCall ? "job-workflow" : "job",
      status: { phase: "Stopping", attempt: 1, reason: "InstanceFailed", message: "why", ...work },
      objects: {
        plan: planWith({ ...(isCall ? { uses: "inner" } : plain), concurrency: { group: "deploy" } }),
        run: { phase: "Running", concurrency: member ? [member] : [] },
      },
      reports: { SUPERSEDED: reason !== undefined && {} },
    };
  },
);

testCombinations(
  "a missing workspace only in the last minute of a backoff",
  { remainingMs: [60_001, 60_000, 0] },
  ({ remainingMs }) => {
    const steps = [{ name: "a", phase: "Waiting" as const }];
    return {
      status: { phase: "Queued", attempt: 2, nextAttemptTime: ago(-remainingMs), steps },
      objects: { plan: planWith(plain), workspace: "absent" },
      reports: { WORKSPACE_MISSING: remainingMs <= 60_000 && {} },
      wakesAt: remainingMs > 60_000 && now + 1,
    };
  },
);

testCombinations(
  "a matrix as left out only if a filter excludes every instance",
  { selected: ["1", "2", "3", "4"] },
  ({ selected }) => {
    const build = job([{ id: "a", github: { step: { run: "true" } } }], {
      github: { strategy: { matrix: { n: [1, 2, 3] } } },
    });
    return {
      statechart: "job-matrix",
      status: { phase: "Waiting" },
      objects: { plan: compiled({ github: { settings: { matrix: { n: [selected] } } }, jobs: { build } }) },
      reports: { MATRIX_RESOLVED: { instances: 3, now } },
      leadsTo: selected === "4" ? "Skipped LeftOut" : "Running",
    };
  },
);
