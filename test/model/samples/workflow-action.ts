import type { Approvers } from "#api/kinds/job.ts";
import type { WorkflowActionEvent } from "#machines/workflow-action/machine.ts";
import { at, type Samples, type Walk } from "./samples.ts";

const message = "text for people";
const now = at(1);
const common = { name: "ci", now };
const gates = { ...common, selector: "", waiting: [], matching: [] };
const options = { ...common, selector: "", restartSuccessful: false };
const oneGate = { waiting: ["a/ask"], matching: ["a/ask"] };
const selector = "job=a";

export const target = {
  type: "TARGET_SEEN",
  ...common,
  wantedUid: "",
  verb: "Stop",
  hasArchive: false,
  isBound: false,
} as const;
export const pinnedRetry = { ...target, verb: "Retry", wantedUid: "old", hasArchive: true } as const;
export const archived = { type: "ARCHIVE_SEEN", ...common, wantedUid: "old", isArchived: true } as const;
export const holder = { uid: "u", isPlaceholder: false };
export const request = { type: "REQUEST_SEEN", ...common, verb: "Stop", phase: "Running" } as const;
export const stop = { type: "STOP_REQUESTED", ...gates } as const;
export const resume = {
  type: "RESUME_REQUESTED",
  ...gates,
  phase: "Running",
  suspended: false,
  waitingBelow: [],
} as const;
export const retry = {
  type: "RETRY_REQUESTED",
  ...options,
  setsInputs: false,
  phase: "Failed",
  hasJobs: true,
  hasWorkflow: true,
} as const;
export const rerun = {
  type: "RETRY_PLANNED",
  ...options,
  jobIds: ["a"],
  changedInputs: [],
  outputsUseChangedInputs: false,
  neededArtifacts: [],
  reusedArtifacts: [],
  repeatCommand: "",
  partialJobs: [],
  ignoreCleanup: false,
  addedBytes: 10,
  freeBytes: 10,
} as const;
export const artifact = {
  name: "dist",
  consumer: "use",
  part: 'step "one"',
  producer: "make",
  isOptional: false,
  isProducerSkipped: false,
  hasReopenedInstances: false,
  produced: 0,
  deleted: 0,
};
export const reused = { name: "dist", state: "Expired", consumer: "use", producer: "make" } as const;
const reuses = (["Available", "Expired", "Deleted"] as const).map((state) => ({
  reusedArtifacts: [{ ...reused, state }],
  repeatCommand: "krt workflow retry ci --job make",
}));
export const partialJob = {
  id: "a",
  callers: [],
  hasChangedInputs: false,
  isWholeMatrixReopened: false,
  hasMoved: false,
};
export const stepFacts = { laterSteps: [], hasServices: false, isGithubJob: false, attemptUse: { isUsedLater: false } };
const steps = { ...stepFacts, workspace: { mode: "RuntimePodLocal", phase: "Bound" } } as const;
const call = { hasResults: true, passesRunAttempt: false };
const partialJobs = [
  { steps },
  { steps, hasChangedInputs: true },
  { steps, reopenedNeed: "b" },
  { steps, isWholeMatrixReopened: true },
  { steps: { ...steps, laterSteps: ["undo"] } },
  { steps: { ...steps, conditionalStep: "publish" } },
  { steps: { ...steps, hasServices: true } },
  { steps: { ...steps, openSession: "shell" } },
  { steps: stepFacts },
  { steps, hasMoved: true },
  { steps, undoneBy: "undo" },
  { steps, cleanupJob: "undo" },
  { steps: { ...steps, laterSteps: ["undo"], isGithubJob: true } },
  { steps: { ...steps, attemptUse: { isUsedLater: true } } },
  { steps: { ...steps, attemptUse: { finishedStep: "one", isUsedLater: false } } },
  { steps: { ...steps, attemptUse: { finishedStep: "one", isUsedLater: true } } },
  { call },
  { call: { ...call, hasResults: false } },
  { call, hasMoved: true },
  { call: { ...call, passesRunAttempt: true } },
].map((facts) => ({ ...partialJob, ...facts }));
export const selectedJob = (id: string, ...ancestors: string[]) => ({
  id,
  job: id,
  ancestors,
  declaredOutputs: [],
  builtInOutputs: [],
  gateGuardsValues: false,
});
export const afterRepeat = { repeated: "a", undoesJobs: false, conditionUsesOutputs: false };
const gate = { name: "a/ask", isApproved: true, hasOutputs: false };
export const skip = {
  type: "SKIP_PLANNED",
  ...common,
  selector: "job=use",
  phase: "Failed",
  hasJobs: true,
  hasWorkflow: true,
  selected: [selectedJob("use", "make")],
  gates: [],
  neededArtifacts: [],
  reusedArtifacts: [],
  repeatCommand: "",
  outputs: { names: [], characters: 0, maxCharacters: 65_536, bytes: 2 },
  freeBytes: 100,
} as const;
export const later = {
  type: "LATER_EVENTS_SEEN",
  ignoreContinuation: false,
  possiblyUndone: [],
  ignoreCleanup: false,
  now,
} as const;
const afterBoth = { ...later, continuation: message, possiblyUndone: [{ job: "freeze", cleanup: "thaw" }] };
const ok = { name: "ok", value: "yes" };
const openGate = { gate: "a/ask", outputs: [ok], bytes: 12 };
export const outputs = { type: "GATE_OUTPUTS_SEEN", gates: [openGate], supplied: [], freeBytes: 12, now } as const;
const unrestricted = { gate: "a/ask", request: "first" };
const restricted = (approvers: Approvers) => ({ ...unrestricted, approvers, deadline: now });
const forOthers = restricted({ users: ["bo"], groups: ["admins"] });
export const approval = { type: "APPROVERS_SEEN", selector: "", suspended: false, requests: [], now } as const;
const byAnn = { ...approval, requester: { username: "ann", groups: ["release"] }, createdAt: now, authors: ["cy"] };
export const oneOutput = { ...skip.outputs, names: ["no"], characters: 3, bytes: 10 };
const declaring = { ...skip, selected: [{ ...selectedJob("a"), declaredOutputs: ["no"] }], outputs: oneOutput };
const changed = { ...rerun, changedInputs: ["region"] };

export const workflowActionSamples: Samples<WorkflowActionEvent> = {
  TARGET_SEEN: [
    target,
    ...["", "u", "other"].map((wantedUid) => ({ ...target, uid: "u", wantedUid })),
    { ...target, uid: "u", deletionTimestamp: "2025-07-06T12:00:00Z" },
    ...[{}, { verb: "Stop" }, { verb: "Skip" }, { wantedUid: "" }, { hasArchive: false }, { isBound: true }].map(
      (change) => ({
        ...pinnedRetry,
        ...change,
      }),
    ),
    { ...pinnedRetry, isBound: true, uid: "old" },
  ],
  ARCHIVE_UNAVAILABLE: [{ type: "ARCHIVE_UNAVAILABLE", now }],
  ARCHIVE_SEEN: [
    archived,
    { ...archived, isArchived: false, holder },
    ...[{}, { isPlaceholder: true }, { deletedAt: now - 599_999 }, { deletedAt: now - 600_000 }].map((change) => ({
      ...archived,
      holder: { ...holder, ...change },
    })),
  ],
  REQUEST_SEEN: ["Stop", "Retry", "Skip", "Rewind"].flatMap((verb) =>
    (["Running", "Succeeded", "Failed"] as const).map((phase) => ({ ...request, verb, phase })),
  ),
  RETRY_REQUESTED: [
    retry,
    { ...retry, parent: "top", phase: "Running" },
    { ...retry, phase: "Stopping" },
    { ...retry, phase: "Succeeded", selector },
    { ...retry, phase: "Succeeded", restartSuccessful: true },
    { ...retry, phase: "Succeeded", selector, restartSuccessful: true },
    { ...retry, phase: "Succeeded", setsInputs: true },
    { ...retry, hasJobs: false },
    { ...retry, hasWorkflow: false },
  ],
  SELECTOR_INVALID: [{ type: "SELECTOR_INVALID", message, now }],
  STOP_REQUESTED: [stop, { ...stop, selector }, { ...stop, selector, ...oneGate }],
  RESUME_REQUESTED: [
    resume,
    { ...resume, suspended: true },
    { ...resume, suspended: true, selector },
    { ...resume, selector, ...oneGate },
  ],
  APPROVERS_SEEN: [
    { ...approval, requests: [unrestricted] },
    ...[["first"], ["second"]].map((reviewed) => ({ ...approval, requests: [unrestricted], reviewed })),
    ...[{ users: ["bo", "ann"] }, { groups: ["admins", "release"] }, { excludeSubmitter: true }].flatMap((approvers) =>
      [{}, { requester: undefined }, { createdAt: now + 1 }, { authors: ["cy", "ann"] }, { authors: undefined }].map(
        (change) => ({ ...byAnn, requests: [restricted(approvers)], ...change }),
      ),
    ),
    ...[[forOthers], [unrestricted, forOthers]].flatMap((requests) =>
      [{}, { suspended: true }, { selector }].map((change) => ({ ...byAnn, requests, ...change })),
    ),
  ],
  GATE_OUTPUTS_SEEN: [
    ...[23, 24].map((freeBytes) => ({ ...outputs, gates: [openGate, openGate], freeBytes })),
    ...[["ok"], ["ok", "other"]].map((supplied) => ({ ...outputs, supplied })),
    ...[{ value: undefined }, { options: ["no"] }, { options: ["no", "yes"] }].map((change) => ({
      ...outputs,
      gates: [{ ...openGate, outputs: [ok, { ...ok, name: "sure", ...change }] }],
    })),
  ],
  INPUTS_INVALID: [{ type: "INPUTS_INVALID", message, now }],
  RETRY_PLANNED: [
    { ...rerun, freeBytes: 9 },
    { ...rerun, jobIds: [], outputsUseChangedInputs: true },
    ...[{}, { isOptional: true }, { hasReopenedInstances: true }, { produced: 1 }, { produced: 1, deleted: 1 }].map(
      (facts) => ({ ...rerun, neededArtifacts: [{ ...artifact, ...facts }] }),
    ),
    ...partialJobs.map((job) => ({ ...rerun, partialJobs: [job] })),
    ...partialJobs.map((job) => ({ ...rerun, partialJobs: [job], ignoreCleanup: true })),
    { ...rerun, neededArtifacts: [artifact], partialJobs },
    ...reuses.map((facts) => ({ ...rerun, ...facts })),
    { ...changed, freeBytes: 9, partialJobs },
    changed,
    { ...changed, jobIds: [] },
    { ...changed, jobIds: [], outputsUseChangedInputs: true },
    { ...changed, freeBytes: 9 },
    { ...changed, addedBytes: 0, freeBytes: -1 },
  ],
  SKIP_PLANNED: [
    skip,
    { ...skip, parent: "top", phase: "Running" },
    { ...skip, phase: "Stopping", hasJobs: false },
    { ...skip, hasWorkflow: false },
    { ...skip, selected: [] },
    { ...skip, selected: [selectedJob("make"), ...skip.selected] },
    { ...skip, gates: [gate] },
    { ...skip, gates: [{ ...gate, hasOutputs: true }] },
    { ...skip, gates: [{ ...gate, isApproved: false }], outputs: oneOutput },
    { ...skip, gates: [gate], selected: [{ ...selectedJob("a"), gateGuardsValues: true }] },
    { ...skip, selected: [{ ...selectedJob("b"), id: "b.0", afterRepeat }] },
    ...[{}, { undoesJobs: true }, { conditionUsesOutputs: true }, { unguardedDependent: "c" }].map((facts) => ({
      ...skip,
      selected: [{ ...selectedJob("b"), afterRepeat: { ...afterRepeat, ...facts } }],
    })),
    declaring,
    { ...declaring, outputs: skip.outputs },
    { ...declaring, outputs: { ...oneOutput, maxCharacters: 2 } },
    { ...declaring, freeBytes: 9 },
    { ...skip, outputs: oneOutput, neededArtifacts: [artifact] },
    { ...skip, neededArtifacts: [artifact] },
    ...reuses.map((facts) => ({ ...skip, ...facts })),
  ],
  LATER_EVENTS_SEEN: [
    later,
    afterBoth,
    { ...afterBoth, ignoreCleanup: true },
    { ...afterBoth, ignoreContinuation: true },
    { ...afterBoth, ignoreContinuation: true, ignoreCleanup: true },
  ],
  TARGET_FOUND: [{ type: "TARGET_FOUND", uid: "u", now }],
  RUN_RECREATED: [{ type: "RUN_RECREATED", ...common, uid: "u" }],
  RUN_REFUSED: [{ type: "RUN_REFUSED", message, now }],
  APPLY: [{ type: "APPLY", message, now }],
  REFUSE: [
    { type: "REFUSE", reason: "WorkflowNotFound", message, now: at(2) },
    { type: "REFUSE", reason: "NothingToStop", message, causes: [{ reason: "Gate", message }], now: at(3) },
  ],
};

export const workflowActionWalk: Walk = {
  samples: workflowActionSamples,
  minimumPaths: 43,
  essence: ({ value, context: { status } }) => [
    value,
    status.reason,
    status.resultingWorkflow !== undefined,
    status.targetUID,
  ],
};
