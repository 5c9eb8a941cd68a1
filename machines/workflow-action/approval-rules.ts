/** The facts about an approval, and the rules for who may open a gate. Each rule returns why the gate stays closed. */
import type { Approvers } from "#api/kinds/job.ts";
import type { WorkflowActionSpec } from "#api/kinds/workflow-action.ts";
import { listOf } from "#util/list-of.ts";

/** A waiting gate that a Resume matches. Times are milliseconds since the epoch. */
export interface ApprovalRequest {
  readonly gate: string;
  /** Identifies this request among the requests of the gate, as in `spec.resume.requests`. */
  readonly request: string;
  readonly approvers?: Approvers | undefined;
  readonly deadline?: number | undefined;
}

/** The Resume that answers those requests. */
export interface Approval {
  readonly requester?: WorkflowActionSpec["requester"] | undefined;
  readonly createdAt?: number | undefined;
  /** Absent if the Resume answers any request. */
  readonly reviewed?: readonly string[] | undefined;
  /** The users who submitted the run, changed its inputs or supplied outputs. Absent if one of them is unknown. */
  readonly authors?: readonly string[] | undefined;
}

export interface Approvals extends Approval {
  readonly requests: readonly ApprovalRequest[];
  /** Empty if the Resume has no selector. */
  readonly selector: string;
  readonly suspended: boolean;
  readonly now: number;
}

/** Describes the first gate that stays closed. */
export function findDenial(approvals: Approval & Pick<Approvals, "requests">): string | undefined {
  const denied = approvals.requests.find((request) => whyDenied(request, approvals));
  return denied && `gate ${denied.gate} was not approved: ${whyDenied(denied, approvals)}`;
}

export function whyDenied(
  { request, approvers, deadline = Number.POSITIVE_INFINITY }: ApprovalRequest,
  { requester, createdAt = 0, reviewed, authors }: Approval,
): string | undefined {
  if (reviewed?.length === 0) return "the Resume keeps all gates waiting";
  if (reviewed?.includes(request) === false)
    return "its current request is not in spec.resume.requests; review the run again";
  if (approvers === undefined) return undefined;
  // The creation time counts, so that an outage of the controller neither extends the deadline nor loses an approval.
  return createdAt > deadline ? "its deadline has passed" : whyNotApprover(approvers, requester, authors);
}

/** Returns why a user may not approve a gate, or undefined if the user may approve it. */
export function whyNotApprover(
  { users = [], groups = [], excludeSubmitter }: Approvers,
  requester: WorkflowActionSpec["requester"],
  authors: readonly string[] | undefined,
): string | undefined {
  if (requester === undefined)
    return "the WorkflowAction has no verified user in spec.requester; try again when the webhook is available";

  const { username } = requester;
  const names = [...users.map((user) => `user ${user}`), ...groups.map((group) => `group ${group}`)];
  const isNamed = users.includes(username) || groups.some((group) => requester.groups?.includes(group));
  if (names.length > 0 && !isNamed) return `${username} is not an approver; the gate accepts only ${listOf(names)}`;
  if (!excludeSubmitter) return undefined;
  if (authors === undefined) return "it is not known who submitted the run or changed its inputs; start a new run";
  return authors.includes(username)
    ? `${username} submitted the run or changed its inputs; ask another user`
    : undefined;
}
