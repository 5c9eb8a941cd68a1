import { expect, test } from "vitest";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { targetObservers } from "#controllers/workflow-action/observe-target.ts";
import { archiveObservers, rejectionObservers } from "#controllers/workflow-restore/observe-archive.ts";
import { workflowActionMachine } from "#machines/workflow-action/machine.ts";
import { restoreWorkflowRun } from "#machines/workflow-run/machine.ts";
import { RandomStream } from "#test/simulation/random-stream.ts";
import { timestamp } from "#util/time.ts";
import { applyActions } from "#workflows/actions/apply.ts";
import { requestObservers } from "#workflows/actions/observe-request.ts";
import { findRejection } from "#workflows/actions/rejection.ts";
import { type ActionContext, planRequest } from "#workflows/actions/request.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { freeBytes, freeBytesForInputs } from "#workflows/runs/status-budget.ts";
import { checkAttempt, generateCases } from "../actions/check-attempt.ts";
import { checkPreview } from "../actions/check-preview.ts";
import { checkSelection } from "../actions/check-selection.ts";
import { checkTargets } from "../actions/check-targets.ts";
import { checkWaitingRun } from "../actions/check-waiting-run.ts";
import { checkFeatures, featureCases } from "../actions/job-features.ts";
import { generateWaitingRun } from "../actions/waiting-runs.ts";
import { archived, holder, later, pinnedRetry, target } from "../samples/workflow-action.ts";
import { ownerReferences, type RequestCase, requestCases, requestSeen, shellIn, workflow } from "./action-requests.ts";
import { observerSituations, testObservers } from "./situations.ts";

const { now } = target;
const metadata = { name: "ci", uid: "u" };
const actionOf = (spec: RequestCase["spec"], uid?: string) => ({
  metadata: { name: "act", uid: "act" },
  spec: { ...spec, workflowRef: { name: "ci", ...(uid && { uid }) } },
});

function requestIn({
  status,
  spec,
  isNested,
  lostWorkflow,
  hasShell,
  continuedBy,
  workflow: definition = workflow,
}: RequestCase): ActionContext {
  const compiled = compileWorkflow(definition);
  const plan = compiled.ok ? compiled.plan : expect.unreachable(JSON.stringify(compiled.errors));
  const shell = hasShell && shellIn({ metadata, spec: {} });
  const continuation = {
    metadata: { name: "later", uid: "later" },
    spec: {},
    ...(continuedBy === "a deleted run" && { recordedIn: "earlier" }),
  };
  return planRequest(
    actionOf(spec),
    {
      run: {
        metadata: { ...metadata, ...(isNested && { ownerReferences }) },
        spec: { workflowRef: { name: "ci" } },
        status,
      },
      ...(!lostWorkflow && { plan }),
      ...(continuedBy && { continuation }),
      ...(shell && { jobWorkspaces: [shell.workspace], workspaceRuns: [shell.session] }),
      now,
    },
    restoreWorkflowRun(status),
  );
}

const requests = Object.entries(requestCases).flatMap(([name, testCase]) => {
  const observed = requestIn(testCase);
  const last = testCase.reports.at(-1)?.type;
  const isPlanned = last === "RETRY_PLANNED" || (last === "SKIP_PLANNED" && !testCase.lostWorkflow);
  const reports = [requestSeen(testCase), ...testCase.reports, ...(isPlanned ? [later] : [])].map((event) => ({
    ...event,
    ...("freeBytes" in event && { freeBytes: freeBytes(observed.snapshot.context.status) }),
    ...("addedBytes" in event && { addedBytes: expect.any(Number), freeBytes: freeBytesForInputs(testCase.status) }),
  }));
  return observerSituations(workflowActionMachine, requestObservers, { [name]: () => ({ observed, reports }) });
});

const run: WorkflowRun = { metadata, spec: {} };
const deletionTimestamp = "2025-07-06T12:00:00Z";
const action = actionOf({ action: "Stop" });
const retry = actionOf({ action: "Retry" }, "old");
const recreated = { ...retry, status: { phase: "Pending", resultingWorkflow: metadata } } as const;
const withArchive = { run: undefined, hasArchive: true, now };
const targets = [
  ["a run that may be archived", { ...withArchive, action: retry }, pinnedRetry, undefined],
  [
    "a Retry without a UID",
    { ...withArchive, action: actionOf({ action: "Retry" }) },
    { ...pinnedRetry, wantedUid: "" },
    "there is no WorkflowRun ci in this namespace; to retry an archived run, set workflowRef.uid",
  ],
  [
    "a recreated run that was deleted",
    { ...withArchive, action: recreated },
    { ...pinnedRetry, wantedUid: "u", isBound: true },
    "WorkflowRun ci was deleted while the action was being processed",
  ],
  ["an existing run", { action, run, now }, { uid: "u" }, undefined],
  ["a missing run", { action, run: undefined, now }, {}, "there is no WorkflowRun ci in this namespace"],
  [
    "a replaced run",
    { action: actionOf({ action: "Stop" }, "old"), run, now },
    { uid: "u", wantedUid: "old" },
    "WorkflowRun ci has UID u, not old; omit workflowRef.uid to select the WorkflowRun by name only",
  ],
  [
    "a deleted run",
    { action, run: { ...run, metadata: { ...metadata, deletionTimestamp } }, now },
    { uid: "u", deletionTimestamp },
    "the WorkflowRun ci is being deleted",
  ],
] as const;

const inArchive = (live?: WorkflowRun) => ({ action: retry, archived: run, live, now });
const deletedAt = now - 600_000;
const lookups = [
  ["an archived run", inArchive(), {}, undefined],
  [
    "an unknown run",
    { ...inArchive(), archived: undefined },
    { isArchived: false },
    "there is no WorkflowRun ci with UID old in this namespace or its archive",
  ],
  [
    "a reused name",
    inArchive(run),
    { holder },
    "a different WorkflowRun (UID u) now has the name ci; retry the archived run after that run is deleted",
  ],
  [
    "a restored run",
    inArchive({ ...run, status: { phase: "Running", restoredFrom: { uid: "old", originalUid: "first" } } }),
    { holder: { ...holder, restoredFrom: "old" } },
    "another Retry has already recreated WorkflowRun ci with UID u; to retry it again, use that UID or only the name",
  ],
  [
    "a placeholder",
    inArchive({ ...run, metadata: { ...metadata, annotations: { [annotations.restoredFrom]: "old" } } }),
    { holder: { ...holder, isPlaceholder: true } },
    undefined,
  ],
  [
    "a stuck deletion",
    inArchive({ ...run, metadata: { ...metadata, deletionTimestamp: timestamp(deletedAt) } }),
    { holder: { ...holder, deletedAt } },
    "WorkflowRun ci is still being deleted; check its finalizers",
  ],
] as const;

const refusal = { message: "exceeded quota", now };

testObservers("workflow-action", {
  inputs: [
    ...requests,
    ...lookups.flatMap(([name, observed, facts]) =>
      observerSituations(workflowActionMachine, archiveObservers, {
        [name]: () => ({ observed, reports: [{ ...archived, ...facts }] }),
      }),
    ),
    ...observerSituations(workflowActionMachine, rejectionObservers, {
      "a full quota": () => ({ observed: refusal, reports: [{ type: "RUN_REFUSED" as const, ...refusal }] }),
    }),
    ...targets.flatMap(([name, observed, facts]) =>
      observerSituations(workflowActionMachine, targetObservers, {
        [name]: () => ({ observed, reports: [{ ...target, ...facts }] }),
      }),
    ),
  ],
  sentBy: {
    ARCHIVE_UNAVAILABLE: "the workflow-restore controller, after a request",
    RUN_RECREATED: "the same",
    TARGET_FOUND: "inbox.ts, before the action is applied",
    APPLY: "result-writer.ts, from the recorded result",
    REFUSE: "result-writer.ts, from the recorded result",
  },
});

test("workflow-action: the real observers lead to the result that each situation specifies", () => {
  for (const [name, observed, , message] of lookups)
    expect(findRejection(archiveObservers, observed)?.message, name).toBe(message);
  for (const [name, observed, , message] of targets)
    expect(findRejection(targetObservers, observed)?.message, name).toBe(message);

  for (const [name, testCase] of Object.entries(requestCases)) {
    const { rejection } = testCase;
    const request = requestIn(testCase);
    const { snapshot, results } = applyActions(request.snapshot, [request.action], request);
    expect(results, name).toMatchObject([
      rejection ? { outcome: "Failed", message: rejection } : { outcome: "Succeeded" },
    ]);
    expect(snapshot === request.snapshot, name).toBe(rejection !== undefined);
  }
});

test("workflow-action: the real observers find the target of each action in the cluster or the archive", checkTargets);

test("workflow-action: the real observers reopen a whole matrix that onlyJobs does not select", checkSelection);

test("workflow-action: the real observers agree with the manual about each combination of job features", () => {
  for (const features of featureCases) checkFeatures(features);
});

/** Splits fixed seeds into several tests, so that a mutation test can stop early. */
const seedRanges = (count: number, size: number) =>
  Array.from({ length: count / size }, (_, index) => [index * size + 1, (index + 1) * size] as const);

async function forSeeds(first: number, last: number, check: (seed: number) => unknown): Promise<void> {
  for (let seed = first; seed <= last; seed++) {
    try {
      await check(seed);
    } catch (error) {
      if (error instanceof Error) error.message = `seed ${seed}: ${error.message}`;
      throw error;
    }
  }
}

test.each(seedRanges(400, 200))(
  "workflow-action: the real observers agree with the oracle about the unfinished runs %i to %i",
  (first, last) => forSeeds(first, last, (seed) => checkWaitingRun(generateWaitingRun(seed))),
);

test.each(seedRanges(240, 30))(
  "workflow-action: the real observers agree with the oracle about Retries and Skips of the runs %i to %i",
  (first, last) =>
    forSeeds(first, last, async (seed) => {
      const cases = [...generateCases(seed)];
      for (const testCase of cases) checkAttempt(testCase);

      // A preview compiles the Workflow again, so only a few cases get one.
      const random = new RandomStream(seed, "preview");
      for (const testCase of random.some(cases, 0.08)) await checkPreview(random, testCase);
    }),
);
