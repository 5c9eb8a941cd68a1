/**
 * What WorkflowActions must do to an unfinished run. Follows docs/concepts/workflow-actions.md.
 */
import type { WorkflowAction } from "#api/kinds/workflow-action.ts";
import { matchesSelector } from "#test/workflows/interpreter/selectors.ts";
import { listOf } from "#util/list-of.ts";
import { timestamp } from "#util/time.ts";
import { deadline, invalidSelectors, now, type WaitingGate, type WaitingRun } from "../actions/waiting-runs.ts";

export interface GateAnswer {
  readonly phase: "Succeeded" | "Failed";
  readonly user: string | undefined;
  readonly outputs?: Record<string, string>;
  readonly message?: string;
}

export interface ExpectedResult {
  readonly name: string;
  readonly reason?: string;
  /** For a rejection, a part of the message. */
  readonly message: string;
}

/** The run after some of its actions. */
export interface ExpectedRun {
  suspended: boolean;
  shutdown: "Stop" | "Terminate" | undefined;
  hasEnded: boolean;
  /** The run has no jobs yet. */
  readonly isPending: boolean;
  /** The reason that a Stop or a Terminate has given. */
  message?: string;
  readonly answers: Map<WaitingGate, GateAnswer>;
  readonly results: ExpectedResult[];
  readonly history: object[];
}

type Outcome = Omit<ExpectedResult, "name"> & { readonly changes?: boolean; readonly gates?: readonly WaitingGate[] };

export const nameOf = ({ id, step }: WaitingGate): string => `${id}/${step}`;

export function expectedRun(given: WaitingRun): ExpectedRun {
  const { suspended = false, shutdown, attempt = 1 } = given.run.status;
  const isPending = given.run.status.phase === "Pending";
  const run: ExpectedRun = {
    suspended,
    shutdown,
    hasEnded: false,
    isPending,
    answers: new Map(),
    results: [],
    history: [],
  };
  const sortKey = ({ metadata }: WorkflowAction) => `${metadata.creationTimestamp} ${metadata.name}`;

  for (const action of given.actions.toSorted((a, b) => sortKey(a).localeCompare(sortKey(b)))) {
    if (mustWait(given, run, action)) break;

    const { name } = action.metadata;
    const { action: verb, requester, resume, stop } = action.spec;
    const { changes, gates = [], ...result } = apply(given, run, action);
    run.results.push({ name, ...result });
    if (!changes) continue;

    const details = {
      gates: gates.length > 0 ? listOf(gates.map(nameOf)) : undefined,
      message: (resume ?? stop)?.message,
    };
    run.history.push({ name, action: verb, user: requester?.username, at: timestamp(now), attempt, ...details });
  }

  return run;
}

/** An action waits for a later reconcile if it needs an unreadable Workflow, or would reverse an end that is not stored. */
function mustWait({ isGraphUnavailable, gates }: WaitingRun, run: ExpectedRun, { spec }: WorkflowAction): boolean {
  if (["Retry", "Skip"].includes(spec.action)) return isGraphUnavailable || run.hasEnded;

  const isAboutGates = spec.action === "Resume" || spec.stop?.nodeFieldSelector !== undefined;
  return isGraphUnavailable && isAboutGates && gates.length > 0;
}

function apply(given: WaitingRun, run: ExpectedRun, action: WorkflowAction): Outcome {
  const { action: verb, resume, stop } = action.spec;
  if (verb === "Retry" || verb === "Skip") return { reason: "WorkflowNotCompleted", message: "has not ended" };
  if (!["Suspend", "Resume", "Stop", "Terminate"].includes(verb))
    return { reason: "UnsupportedAction", message: verb === "stop" ? "did you mean Stop?" : `the action ${verb}` };
  if (run.hasEnded)
    return {
      reason: "WorkflowCompleted",
      message: `ended as Failed (${run.shutdown === "Stop" ? "Stopped" : "Terminated"})`,
    };

  const selector = (resume ?? stop)?.nodeFieldSelector;
  if (selector && invalidSelectors.includes(selector))
    return { reason: "InvalidNodeFieldSelector", message: selector.replace(/=.*/, "") };

  const waiting = given.gates.filter((gate) => !run.answers.has(gate));
  const matching = waiting.filter((gate) => !selector || matchesSelector(selector, fieldsOf(gate)));
  if (selector && matching.length === 0) {
    const known = waiting.length > 0 ? `waiting gates: ${waiting.map(nameOf).join(", ")}` : "no gates are waiting";
    return { reason: `NothingTo${verb}`, message: `no waiting gate matches ${selector}; ${known}` };
  }

  if (verb === "Resume") return resumeRun(given, run, action, matching);
  if (verb === "Suspend") return suspendRun(run);
  return selector ? rejectGates(run, action, matching) : stopRun(given, run, action);
}

function fieldsOf(gate: WaitingGate) {
  const { job, step, startTime } = gate;
  return { name: nameOf(gate), job, step, displayName: step, startTime, type: "Gate", phase: "Suspended" };
}

function suspendRun(run: ExpectedRun): Outcome {
  const changes = !run.suspended;
  run.suspended = true;
  return { changes, message: `WorkflowRun ci ${changes ? "is" : "was already"} suspended` };
}

const userOf = ({ metadata, spec }: WorkflowAction): string | undefined =>
  spec.requester?.username ?? (metadata.annotations || metadata.labels ? "zoe (unverified)" : undefined);

function stopRun({ isIdle }: WaitingRun, run: ExpectedRun, action: WorkflowAction): Outcome {
  const { action: verb, stop } = action.spec;
  if (run.shutdown === "Terminate") return { message: "WorkflowRun ci was already terminated" };
  if (run.shutdown === verb) return { message: "WorkflowRun ci was already stopped" };

  const done = verb === "Stop" ? "stopped" : "terminated";
  const user = userOf(action) ?? `WorkflowAction ${action.metadata.name}`;
  run.hasEnded = run.isPending || (verb === "Terminate" && isIdle && !run.shutdown);
  run.shutdown = verb === "Stop" ? "Stop" : "Terminate";
  run.message = `${done} by ${user}${stop?.message ? `: ${stop.message}` : ""}`;
  return { changes: true, message: `WorkflowRun ci is ${done}` };
}

function rejectGates(run: ExpectedRun, action: WorkflowAction, gates: readonly WaitingGate[]): Outcome {
  const user = userOf(action);
  const fallback = user ? "no reason was given" : `stopped by WorkflowAction ${action.metadata.name}`;
  for (const gate of gates)
    run.answers.set(gate, { phase: "Failed", user, message: action.spec.stop?.message ?? fallback });
  return { changes: true, gates, message: `stopped ${gates.map(nameOf).join(", ")}` };
}

function resumeRun(
  given: WaitingRun,
  run: ExpectedRun,
  action: WorkflowAction,
  matching: readonly WaitingGate[],
): Outcome {
  const { nodeFieldSelector: selector, outputParameters: supplied = {} } = action.spec.resume ?? {};
  const continuesRun = run.suspended && !selector;
  if (!continuesRun && matching.length === 0) return { reason: "NothingToResume", message: whatWaits(given, run) };

  const gates = matching.filter((gate) => !whyDenied(given, gate, action));
  const denied = matching.find((gate) => !gates.includes(gate));
  const denial = denied && `gate ${nameOf(denied)} was not approved: ${whyDenied(given, denied, action)}`;
  if (denial && (selector || (gates.length === 0 && !continuesRun)))
    return { reason: "ApprovalDenied", message: denial };

  const [problem] = gates.flatMap((gate) => whyInvalid(gate, supplied) ?? []);
  if (problem) return { reason: "InvalidOutputParameters", message: problem };

  for (const gate of gates) {
    const outputs = Object.entries(gate.spec.outputs ?? {}).map(([name, output]) => [
      name,
      supplied[name] ?? output.default,
    ]);
    const user = action.spec.requester?.username;
    run.answers.set(gate, {
      phase: "Succeeded",
      user,
      ...(outputs.length > 0 && { outputs: Object.fromEntries(outputs) }),
    });
  }

  if (continuesRun) run.suspended = false;

  const done = continuesRun
    ? `WorkflowRun ci ${describeResume(given, run)}`
    : `resumed ${gates.map(nameOf).join(", ")}`;
  return { changes: true, gates, message: denial ? `${done}; ${denial}` : done };
}

function describeResume({ heldBy }: WaitingRun, { shutdown }: ExpectedRun): string {
  if (shutdown) return "is no longer suspended, but is still stopping";
  return heldBy ? `will continue when WorkflowRun ${heldBy} is also resumed` : "was resumed";
}

function whatWaits({ heldBy, waitingBelow }: WaitingRun, { shutdown, isPending }: ExpectedRun): string {
  const state = `it is ${isPending ? "Pending" : shutdown ? "Stopping" : "running"}`;
  if (heldBy && !shutdown) return `${state}; it is waiting because WorkflowRun ${heldBy} is suspended`;

  const hints: Record<number, string> = {
    1: "; its nested WorkflowRun a is waiting",
    5: "; its nested WorkflowRuns a, b, c, d, e are waiting",
    7: "; its nested WorkflowRuns a, b, c, d, e and 2 more are waiting",
  };
  return state + (hints[waitingBelow.length] ?? "");
}

function whyDenied({ authors }: WaitingRun, gate: WaitingGate, { metadata, spec }: WorkflowAction): string | undefined {
  const isReviewed = spec.resume?.requests?.some((request) => matchesSelector(request, fieldsOf(gate))) ?? true;
  if (spec.resume?.requests?.length === 0) return "the Resume keeps all gates waiting";
  if (!isReviewed) return "its current request is not in spec.resume.requests; review the run again";

  const { approvers, duration } = gate.spec;
  if (approvers === undefined) return undefined;
  if (duration && Date.parse(metadata.creationTimestamp ?? "") > deadline) return "its deadline has passed";
  if (!spec.requester)
    return "the WorkflowAction has no verified user in spec.requester; try again when the webhook is available";

  const { username, groups = [] } = spec.requester;
  const names = [
    ...(approvers.users ?? []).map((user) => `user ${user}`),
    ...(approvers.groups ?? []).map((group) => `group ${group}`),
  ];
  const isListed = [`user ${username}`, ...groups.map((group) => `group ${group}`)].some((name) =>
    names.includes(name),
  );
  if (names.length > 0 && !isListed) return `${username} is not an approver; the gate accepts only ${listOf(names)}`;

  if (!approvers.excludeSubmitter) return undefined;
  if (!authors) return "it is not known who submitted the run or changed its inputs; start a new run";
  return authors.includes(username)
    ? `${username} submitted the run or changed its inputs; ask another user`
    : undefined;
}

function whyInvalid(gate: WaitingGate, supplied: Readonly<Record<string, string>>): string | undefined {
  const { outputs = {} } = gate.spec;
  const subject = `gate ${nameOf(gate)}`;
  const unknown = Object.keys(supplied).find((name) => !(name in outputs));
  const declared = gate.spec.outputs ? `its outputs are ${Object.keys(outputs).join(", ")}` : "it has no outputs";
  if (unknown) return `${subject} does not expect the output "${unknown}": ${declared}`;

  for (const [name, { default: fallback, options }] of Object.entries(outputs)) {
    const value = supplied[name] ?? fallback;
    if (value === undefined) return `${subject} requires a value for the output "${name}"`;
    if (options?.includes(value) === false)
      return `${subject}: "${value}" is not a valid value for the output "${name}"`;
  }

  return undefined;
}
