import type { ApiStatus } from "../meta.ts";

/**
 * Machine-readable causes of a rejected request. The `message` of each cause holds a name, in the same way that
 * Kubernetes' ExitCode cause holds a number.
 */
export type CauseReason =
  /** The log was lost when this Pod was deleted. */
  | "PodGone"
  /** Accompanies `PodGone` if this Runtime was deleted, so that its artifact store is unknown. */
  | "RuntimeDeleted"
  /** The node did not return this Pod's log. `NodeAnswer` holds the response that it sent instead. */
  | "PodLogUnreadable"
  | "NodeAnswer"
  /** No agent of this Runtime's store has responded yet. One is starting, so the client should repeat the request. */
  | "NoAgent"
  /** No Runtime has the store of an artifact. The cause holds a message. */
  | "ArtifactNotReadable"
  /** This Run was deleted while its log was read. */
  | "RunDeleted"
  /** The caller lacks the `use` permission on this NAMESPACE/WORKSPACE. */
  | "WorkspaceForbidden"
  /** This Function has no replicas, and a call does not start one. */
  | "ScaledToZero"
  /**
   * This JOB/STEP rejects the values that a Resume supplies. `GateOutput` names the output that is missing or invalid.
   */
  | "Gate"
  | "GateOutput";

export interface Cause {
  readonly reason: string;
  readonly message: string;
}

/** Builds the `causes` field of `status.details` or of a WorkflowAction's status. */
export const causes = (details: Partial<Record<CauseReason, string>>): { causes: Cause[] } => ({
  causes: Object.entries(details).map(([reason, message]) => ({ reason, message })),
});

/** Returns the message of the cause that has the given reason. */
export const causeIn = (
  details: Pick<NonNullable<ApiStatus["details"]>, "causes"> | undefined,
  reason: CauseReason,
): string | undefined => details?.causes?.find((cause) => cause.reason === reason)?.message;
