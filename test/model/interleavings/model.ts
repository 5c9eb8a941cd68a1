import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import type { Run } from "#api/kinds/run.ts";
import { apiVersion, labels } from "#api/labels.ts";
import { persistentWorkspaces, runs, workflowActions } from "#api/resources.ts";
import { isTerminal } from "#api/runs/spec.ts";
import { hasEnded } from "#api/workflows/phases.ts";
import { awaitsJobEnd } from "#api/workspaces/job-end.ts";
import { holdsRuns } from "#api/workspaces/save.ts";
import { namedRuns } from "#controllers/workflow-run/children/names.ts";
import { advance } from "#controllers/workflow-run/run/advance.ts";
import type { Graph } from "#controllers/workflow-run/run/context.ts";
import { compileWorkflow } from "#workflows/compile/workflow.ts";
import { waitsForResume } from "#workflows/runs/calls.ts";
import { type Canonical, createCanonicalizer, memoize } from "./canonical.ts";
import { checkWrites } from "./checks.ts";
import { reconcileWorkspace, successorsWithoutPod, successorsWithPod } from "./children.ts";
import {
  all,
  applyWrite,
  describeWrite,
  isUnanswered,
  metadataOf,
  named,
  type Stored,
  type Write,
  workflowOf,
} from "./objects.ts";
import { prefixesOf, reconcile } from "./reconcile.ts";
import { notices, podStateOf, transferSuccessors } from "./saves.ts";
import type { Bounds, Model, Move } from "./search.ts";
import type { ActionRequest, Scenario } from "./workflows.ts";

export interface State {
  readonly stored: Canonical;
  /** The sorted names of the workspaces in use whose Pod was lost. */
  readonly lost: readonly string[];
  /** Whether the controller has crashed since it last reported the results of the recorded WorkflowActions. */
  readonly hasRestarted: boolean;
  /**
   * Whether a WorkflowAction was just created. Only the controller reads it, so other moves could as well have come
   * earlier.
   */
  readonly hasNewAction?: true;
}

/** The step functions under test. A test replaces one to inject a defect. */
export interface Steps {
  readonly advance: typeof advance;
  readonly reconcileWorkspace: typeof reconcileWorkspace;
}

export function compileGraph(jobs: Scenario["jobs"]): Graph {
  const compiled = compileWorkflow({ jobs });
  if (!compiled.ok) throw new Error(`the workflow is invalid: ${JSON.stringify(compiled)}`);
  return { kind: "plan", compiled, inputs: {} };
}

/** Returns the states and moves of one WorkflowRun, its children and its WorkflowActions. */
export function modelOf({ jobs, requests, givesNotice }: Scenario, defect: Partial<Steps> = {}): Model<State> {
  const steps: Steps = { advance, reconcileWorkspace, ...defect };
  const graph = compileGraph(jobs);
  const canonical = createCanonicalizer(requests.some(({ retry }) => retry?.fromFailedStep));
  const reconciles = new Map<string, Move<State>[]>();
  const withPod = memoize((workspace: PersistentWorkspace) => steps.reconcileWorkspace(workspace, false));
  const withoutPod = memoize((workspace: PersistentWorkspace) => steps.reconcileWorkspace(workspace, true));

  function move(state: State, writes: readonly Write[], hasRestarted = state.hasRestarted): Move<State> {
    return { ...uncheckedMove(state, writes, hasRestarted), violations: checkWrites(state.stored.objects, writes) };
  }

  function uncheckedMove(state: State, writes: readonly Write[], hasRestarted: boolean): Move<State> {
    const stored = canonical(writes.reduce(applyWrite, state.stored.objects));
    const lost = stillInUse(state.lost, stored);
    return {
      label: writes.map(describeWrite).join("; ") || "write nothing",
      next: { stored, lost, hasRestarted: hasRestarted && hasRecords(stored) },
      violations: [],
    };
  }

  const update = (state: State, object: Stored): Move<State> => move(state, [{ verb: "update", object }]);

  function request(state: State, spec: ActionRequest): Move<State> {
    // All WorkflowActions have the same age, so their names determine their order.
    const numbers = all(state.stored.objects, workflowActions).map(({ metadata }) =>
      Number.parseInt(metadata.name, 10),
    );
    const metadata = metadataOf(`${Math.max(0, ...numbers) + 1}-action`);
    const object: Stored = {
      apiVersion,
      kind: "WorkflowAction",
      metadata,
      spec: { workflowRef: { name: "ci" }, ...spec },
    };
    const created = move(state, [{ verb: "create", object }]);
    return {
      ...created,
      next: { ...created.next, hasNewAction: true },
      label: `${created.label} ${JSON.stringify(spec)}`,
    };
  }

  /** Returns a write that disables no other move and that no decision depends on. It can always come first. */
  function independentWrite({ stored: { objects, workspacesInUse } }: State): Stored | undefined {
    const unbound = workspacesInUse.find(({ status }) => status === undefined);
    if (unbound !== undefined) return withPod(unbound);
    // The cancellation of a Run that was replaced along with its workspace.
    return all(objects, runs)
      .filter(({ spec }) => spec.termination && named(workspacesInUse, spec.workspace?.name)?.status?.phase === "Lost")
      .filter(
        (run) =>
          (run.status?.phase ?? "Pending") === "Pending" && !namedRuns(workflowOf(objects)).includes(run.metadata.name),
      )
      .flatMap(successorsWithoutPod)[0];
  }

  function childMoves(state: State): Move<State>[] {
    const { objects, workspacesInUse } = state.stored;
    return [
      ...workspacesInUse.flatMap(
        (each) => (state.lost.includes(each.metadata.name) ? withoutPod(each) : withPod(each)) ?? [],
      ),
      ...workspacesInUse.flatMap((each) => transferSuccessors(each, objects)),
      ...all(objects, runs).flatMap((run) => (hasPod(state, run) ? successorsWithPod(run) : successorsWithoutPod(run))),
    ].map((next) => update(state, next));
  }

  /**
   * No write of a reconcile disables another component's move. A move between two writes therefore has the same result
   * as that move after the last write, and only a crash needs to split a reconcile.
   */
  async function controllerMoves(state: State, mayCrash: boolean): Promise<Move<State>[]> {
    const { status, lanes } = await reconcile(state.stored.objects, graph, steps.advance, state.hasRestarted);
    const writes = [...status, ...lanes.flat()];
    if (writes.length === 0 && !state.hasRestarted && !state.hasNewAction) return [];

    const crashes = (mayCrash ? prefixesOf({ status, lanes }) : []).map((prefix): Move<State> => {
      // The complete reconcile checks these writes.
      const partial = uncheckedMove(state, prefix, true);
      return { ...partial, label: `${partial.label}; the controller crashes`, costs: "crashes" };
    });
    return [move(state, writes, false), ...crashes];
  }

  /** The controller does not read Pods, so states that differ only in their lost Pod share a reconcile. */
  async function cachedControllerMoves(state: State, mayCrash: boolean): Promise<Move<State>[]> {
    const key = `${keyOf({ ...state, lost: [] })} ${mayCrash}`;
    const found = reconciles.get(key) ?? (await controllerMoves(state, mayCrash));
    reconciles.set(key, found);
    return found.map((each) => ({ ...each, next: { ...each.next, lost: stillInUse(state.lost, each.next.stored) } }));
  }

  const podNotices = (state: State): Move<State>[] =>
    state.stored.workspacesInUse
      .filter(({ status }) => status?.phase === "Bound")
      .flatMap(notices)
      .map((next) => ({
        ...update(state, next),
        label: `the Pod of ${next.metadata.name} is ${podStateOf(next)}`,
        costs: "lostPods",
      }));

  async function moves(state: State, left: Bounds): Promise<Move<State>[]> {
    const independent = independentWrite(state);
    if (independent !== undefined) return [update(state, independent)];

    const found = await cachedControllerMoves(state, left.crashes > 0);
    if (!state.hasNewAction) found.push(...childMoves(state));
    // A run that waits for nothing but a user is not stuck, even if the bound on WorkflowActions is reached.
    if (found.length === 0 && waitsForUser(state)) found.push(request(state, { action: "Resume" }));

    for (const spec of left.actions > 0 ? requests : []) found.push({ ...request(state, spec), costs: "actions" });
    if (left.lostPods > 0 && !state.hasNewAction) found.push(...(givesNotice ? podNotices(state) : podLosses(state)));
    return found;
  }

  const stored = canonical([{ apiVersion, kind: "WorkflowRun", metadata: metadataOf("ci"), spec: { jobs } }]);
  return {
    initial: { stored, lost: [], hasRestarted: false },
    keyOf,
    moves,
    goals: {
      "every action gets a result": isAnswered,
      "every state can reach an end": (state) => isFinished(state) && isAnswered(state) && isCleanedUp(state.stored),
    },
  };
}

const keyOf = (state: State): string => `${state.stored.key} ${state.lost} ${state.hasRestarted} ${state.hasNewAction}`;

const stillInUse = (names: readonly string[], { workspacesInUse }: Canonical): string[] =>
  names.filter((name) => named(workspacesInUse, name) !== undefined);

const workspacesWithPod = ({ stored, lost }: State): string[] =>
  stored.workspacesInUse
    .filter(({ metadata, status }) => status?.phase === "Bound" && !lost.includes(metadata.name))
    .map(({ metadata }) => metadata.name);

/** A Pod that is leaving finishes the Runs that it has, and gets no others. */
function hasPod({ stored, lost }: State, run: Run): boolean {
  const { spec, status } = run;
  const workspace = named(stored.workspacesInUse, spec.workspace?.name);
  if (workspace === undefined || lost.includes(workspace.metadata.name) || podStateOf(workspace) === "deleted")
    return false;
  if (podStateOf(workspace) && (status?.phase ?? "Pending") !== "Pending") return true;
  return workspace.status?.phase === "Bound" && !holdsRuns(workspace) && !isCancelledBeforeRestore(run, workspace);
}

/**
 * The scheduler never assigns a Run that has `spec.termination` (scheduler/policies/pending.ts), and an assignment from
 * a stale cache conflicts (scheduler/writer.ts). The model otherwise allows that order, to represent an assignment just
 * before the request. That assignment is impossible here, because `createWorkspace` makes the request first.
 */
const isCancelledBeforeRestore = ({ metadata, spec, status }: Run, workspace: PersistentWorkspace): boolean =>
  spec.termination !== undefined &&
  (status?.phase ?? "Pending") === "Pending" &&
  workspace.spec.restoreFrom !== undefined &&
  Number(metadata.labels?.[labels.attempt]) < Number(workspace.metadata.labels?.[labels.attempt]);

/** Any subset of the workspaces may share the lost Pod. Choosing the subset this late covers every placement. */
const podLosses = (state: State): Move<State>[] =>
  subsetsOf(workspacesWithPod(state))
    .slice(1)
    .map((names) => ({
      label: `lose the Pod of ${names.join(" and ")}`,
      next: { ...state, lost: [...state.lost, ...names].sort() },
      costs: "lostPods",
      violations: [],
    }));

const waitsForUser = (state: State): boolean =>
  !isFinished(state) && isAnswered(state) && waitsForResume(workflowOf(state.stored.objects));

const isFinished = ({ stored }: State): boolean => hasEnded(workflowOf(stored.objects).status?.phase);

const isAnswered = ({ stored }: State): boolean => !all(stored.objects, workflowActions).some(isUnanswered);

const hasRecords = ({ objects }: Canonical): boolean => (workflowOf(objects).status?.appliedActions?.length ?? 0) > 0;

const isCleanedUp = (stored: Canonical): boolean =>
  !hasRecords(stored) &&
  !all(stored.objects, persistentWorkspaces).some(awaitsJobEnd) &&
  all(stored.objects, runs).every(({ status }) => isTerminal(status?.phase));

/** The first subset is empty. */
const subsetsOf = (names: readonly string[]): string[][] =>
  names.reduce<string[][]>((sets, name) => sets.flatMap((set) => [set, [...set, name]]), [[]]);
