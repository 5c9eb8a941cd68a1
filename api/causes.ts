import type { ApiStatus } from "./meta.ts";

/** What a refusal is about, for programs; the `message` of each is a name, as that of Kubernetes' own cause ExitCode is a number. */
export type CauseReason =
  /** The log went with this Pod. */
  | "PodGone"
  /** The node does not hand out the log of this Pod; `NodeAnswer` is what came instead. */
  | "PodLogUnreadable"
  | "NodeAnswer"
  /** This Run was deleted while its log was read. */
  | "RunDeleted"
  /** The caller lacks the right `use` on this NAMESPACE/WORKSPACE. */
  | "WorkspaceForbidden"
  /** This JOB/STEP does not take what a Resume supplies; `GateOutput` is missing or no option. */
  | "Gate"
  | "GateOutput";

export interface Cause {
  readonly reason: string;
  readonly message: string;
}

/** The member `causes` of `status.details`, and of the status of a WorkflowAction. */
export const causes = (about: Partial<Record<CauseReason, string>>): { causes: Cause[] } => ({
  causes: Object.entries(about).map(([reason, message]) => ({ reason, message })),
});

/** What a refusal names for that reason. */
export const causeIn = (
  details: Pick<NonNullable<ApiStatus["details"]>, "causes"> | undefined,
  reason: CauseReason,
): string | undefined => details?.causes?.find((cause) => cause.reason === reason)?.message;
