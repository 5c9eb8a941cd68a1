import type { WorkflowRun, WorkflowRunStatus } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import type { Condition } from "#api/meta.ts";
import { persistentWorkspaces, runs, workflowActions, workflowRuns, workflows } from "#api/resources.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import type { Archive } from "#archive/port.ts";
import { sqliteArchive } from "#archive/sqlite.ts";
import { createWorkflowActionController } from "#controllers/workflow-action/index.ts";
import { createWorkflowRestore } from "#controllers/workflow-restore/controller.ts";
import { createWorkflowRunController } from "#controllers/workflow-run/index.ts";
import { controllerRevisions, namespaces } from "#kube/builtin.ts";
import { restoreWorkflowAction, type WorkflowActionEvent } from "#machines/workflow-action/machine.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { timestamp } from "#util/time.ts";
import { buildTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { archived, holder, target } from "../samples/workflow-action.ts";
import {
  ownerReferences,
  type RequestCase,
  requestCases,
  requestSeen,
  shellIn,
  workflow,
} from "../situations/action-requests.ts";
import { arranged, type Fixture, type Scenario } from "./arranged.ts";
import { namespace } from "./pool.ts";

const name = "act";
const now = 1_751_803_200_000;
const message = "text for people";
const inline = { jobs: { a: { "runs-on": "bash", steps: [{ name: "one", run: "true" }] } } };

/** Every action is recorded on its run, and the oracle for that write expects a finished run to have a whole result. */
function endOf({ phase, reason = "JobFailed" }: WorkflowRunStatus): Partial<WorkflowRunStatus> {
  if (!hasEnded(phase)) return {};

  const completionTime = timestamp(now);
  const isFailed = phase === "Failed";
  const cause = { reason: isFailed ? reason : "RunCompleted", message, lastTransitionTime: completionTime };
  const conditions: Condition[] = [
    { type: "Succeeded", status: isFailed ? "False" : "True", ...cause },
    { type: "Finished", status: "True", ...cause },
  ];
  return { completionTime, conditions, ...(isFailed && { reason, message }) };
}

/** One action with its real controllers. */
class WorkflowActionFixture implements Fixture {
  readonly plane: ControlPlane = new ControlPlane([
    ({ kind }) => (this.isOverQuota && kind === workflowRuns.kind ? [{ message: "exceeded quota", code: 403 }] : []),
  ]);
  isOverQuota = false;
  archive: Archive | undefined;
  #isStarted = false;

  async start(): Promise<void> {
    if (this.#isStarted) return;

    this.#isStarted = true;
    await this.plane.start((base, informers) => {
      const deps = { ...base, ...(this.archive && { archive: this.archive }) };
      return [
        createWorkflowRunController(deps, informers, { workspaceTtlSeconds: 3600 }),
        createWorkflowActionController(deps, informers, { ttlSeconds: 3600 }),
        createWorkflowRestore(deps, informers),
      ];
    });
  }

  async hasArchivedRun(uid: string): Promise<void> {
    const scope = await this.plane.client.of(namespaces).get({ name: namespace });
    const completionTime = "2025-07-06T12:00:00Z";
    const workflowRun: WorkflowRun = {
      metadata: { name: "ci", namespace, uid, creationTimestamp: completionTime },
      spec: inline,
      status: {
        phase: "Failed",
        attempt: 1,
        completionTime,
        jobs: { a: { phase: "Failed", attempt: 1, completionTime } },
      },
    };
    this.archive = sqliteArchive(":memory:");
    await this.archive.put(scope.metadata.uid, { workflowRun, calledRuns: [], runs: [], batches: [], actions: [] });
  }

  /** Stores the run before the controllers start, so that their first pass sees this status. */
  async hasRun({
    status,
    isNested,
    lostWorkflow,
    hasShell,
    continuedBy,
    workflow: definition = workflow,
  }: RequestCase): Promise<void> {
    const { plane } = this;
    const metadata = { name: "ci", namespace };
    const spec = { workflowRef: { name: "ci" } };
    const top = isNested && (await plane.create(workflowRuns, { metadata: { name: "top", namespace }, spec }));
    const owners = top && { ownerReferences: ownerReferences.map((owner) => ({ ...owner, uid: top.metadata.uid })) };
    const started = { attempt: 1, progress: status.jobs?.a?.phase === "Suspended" ? "2/3" : "3/3" };
    const run = await plane.create(
      workflowRuns,
      { metadata: { ...metadata, ...owners }, spec },
      { ...started, phase: "Running" },
      { ...started, ...endOf(status), ...status },
    );
    if (hasShell) {
      const { workspace, session } = shellIn(run);
      await plane.create(persistentWorkspaces, workspace, workspace.status);
      await plane.create(runs, session);
    }

    if (continuedBy === "a live run") {
      const reuse = { name: "ci", uid: run.metadata.uid };
      await plane.create(workflowRuns, { metadata: { name: "later", namespace }, spec: { ...spec, reuse } });
    } else if (continuedBy === "a deleted run") {
      const records = JSON.stringify([{ name: "later", uid: "later", trial: false, continues: run.metadata.uid }]);
      await plane.client
        .of(workflowRuns)
        .patch(metadata, { metadata: { annotations: { [annotations.continuedBy]: records } } });
    }

    if (lostWorkflow || isNested) return;

    const saved = await plane.create(workflows, { metadata, spec: definition });
    await plane.client
      .of(controllerRevisions)
      .create(buildTemplateSnapshot(run, saved, { workflows: [], actions: [] }));
  }

  async createAction(spec: RequestCase["spec"], uid?: string): Promise<void> {
    await this.plane.create(workflowActions, {
      metadata: { name, namespace },
      spec: { workflowRef: { name: "ci", ...(uid && { uid }) }, ...spec },
    });
  }

  until(holds: () => boolean | Promise<boolean>, ms?: number): Promise<void> {
    return this.plane.until(holds, ms);
  }

  async state(): Promise<string | undefined> {
    return (await this.plane.find(workflowActions, name))?.status?.phase;
  }

  stop(): void {
    this.plane.stop();
  }
}

const start = restoreWorkflowAction(undefined);

/** Returns the event that ends the action. Without a request, the run is missing. */
function resultOf(request?: RequestCase): WorkflowActionEvent {
  const facts = request ? [requestSeen(request), ...request.reports] : [target];
  return facts.find((each) => start.can(each)) ?? { type: "APPLY", message, now };
}

function scenario(title: string, request?: RequestCase): Scenario<WorkflowActionFixture, WorkflowActionEvent> {
  const event = resultOf(request);
  return {
    name: title,
    start,
    // A rejection is decided in one step, and published in another.
    hasNeighbours: true,
    events: ({ value }) =>
      value !== "Pending"
        ? []
        : request
          ? [event]
          : [event, { type: "REFUSE", reason: "WorkflowNotFound", message, now }],
    async build() {
      const fixture = new WorkflowActionFixture();
      if (request) await fixture.hasRun(request);

      await fixture.createAction(request?.spec ?? { action: "Stop" });
      return fixture;
    },
  };
}

/** A Retry of an archived run. `prepare` causes the event. */
function archiveScenario(
  title: string,
  event: WorkflowActionEvent,
  prepare?: (fixture: WorkflowActionFixture) => unknown,
): Scenario<WorkflowActionFixture, WorkflowActionEvent> {
  return {
    name: title,
    start,
    hasNeighbours: true,
    events: (snapshot) => (snapshot === start ? [event] : []),
    follows: (_, { type }) => (type === "RUN_RECREATED" ? { type: "APPLY", message, now } : undefined),
    async build() {
      const fixture = new WorkflowActionFixture();
      await fixture.hasArchivedRun("old");
      await prepare?.(fixture);
      await fixture.createAction({ action: "Retry" }, "old");
      return fixture;
    },
  };
}

const archiveScenarios = [
  archiveScenario("an archived run", { type: "RUN_RECREATED", name: "ci", uid: "u", now }),
  archiveScenario("a closed database", { type: "ARCHIVE_UNAVAILABLE", now }, ({ archive }) => archive?.close()),
  archiveScenario("another archived run", { ...archived, isArchived: false }, (fixture) =>
    fixture.hasArchivedRun("other"),
  ),
  archiveScenario("a reused name", { ...archived, holder }, ({ plane }) =>
    plane.create(workflowRuns, { metadata: { name: "ci", namespace }, spec: inline }),
  ),
  archiveScenario("a full quota", { type: "RUN_REFUSED", message, now }, (fixture) => {
    fixture.isOverQuota = true;
  }),
];

const accepted = Object.values(requestCases).find((request) => resultOf(request).type === "APPLY");

const reconcile = (fixture: WorkflowActionFixture) => fixture.start();

export const workflowActionArrangements = arranged<WorkflowActionFixture, WorkflowActionEvent>({
  scenarios: [
    scenario("a missing run"),
    ...Object.entries(requestCases).map(([title, request]) => scenario(title, request)),
    {
      ...scenario("a run that is named without its UID", accepted),
      events: (snapshot) => (snapshot === start ? [{ type: "TARGET_FOUND", uid: "u", now }] : []),
      follows: (_, { type }) => (type === "TARGET_FOUND" ? { type: "APPLY", message, now } : undefined),
    },
    ...archiveScenarios,
  ],
  arrange: {
    TARGET_SEEN: reconcile,
    TARGET_FOUND: reconcile,
    REQUEST_SEEN: reconcile,
    RETRY_REQUESTED: reconcile,
    SELECTOR_INVALID: reconcile,
    STOP_REQUESTED: reconcile,
    RESUME_REQUESTED: reconcile,
    APPROVERS_SEEN: reconcile,
    GATE_OUTPUTS_SEEN: reconcile,
    INPUTS_INVALID: reconcile,
    RETRY_PLANNED: reconcile,
    SKIP_PLANNED: reconcile,
    LATER_EVENTS_SEEN: reconcile,
    ARCHIVE_UNAVAILABLE: reconcile,
    ARCHIVE_SEEN: reconcile,
    RUN_RECREATED: reconcile,
    RUN_REFUSED: reconcile,
    APPLY: reconcile,
    REFUSE: reconcile,
  },
});
