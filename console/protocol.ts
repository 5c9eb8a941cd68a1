/**
 * The messages that the console's page and server exchange. This module has only types and names, because it is bundled into the
 * page.
 */
import type { StepSpec } from "#api/kinds/job.ts";
import type { LogItem } from "#api/log-api.ts";
import type { ApiStatus, KubeObject } from "#api/meta.ts";
import type { ClientMessage, ServerMessage as SessionMessage } from "#api/session-api.ts";

/** The kinds that can be watched, by plural name. */
export const watchable = [
  "workflowruns",
  "workflowactions",
  "workflows",
  "runs",
  "functions",
  "runtimes",
  "persistentworkspaces",
  "pods",
  "events",
] as const;
export type Watchable = (typeof watchable)[number];

/** The objects that a viewer is watching. */
export interface Selection {
  readonly resource: Watchable;
  /** If absent, selects all namespaces. */
  readonly namespace?: string;
  /** Selects one complete object. Lists contain only the fields that they display. */
  readonly name?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Sends whole objects, also without a `name`. */
  readonly detail?: "full";
}

/** The log of a Run, starting at its first record. */
export interface LogTopic {
  readonly namespace: string;
  readonly name: string;
  readonly attempt?: number;
  /** Selects the recent records of all replicas of the Function with this name. Such a log cannot be resumed. */
  readonly ofFunction?: true;
  /** The position from which to resume. */
  readonly cursor?: string;
}

/** A WebSocket message from the page that starts or stops following a topic. The page chooses the IDs. */
export type Ask =
  | { readonly id: number; readonly watch: Selection }
  | { readonly id: number; readonly log: LogTopic }
  | { readonly id: number; readonly end: true };

/** A message to the page with a batch of changes. */
export interface ServerMessage<T extends KubeObject = KubeObject> {
  readonly id: number;
  /** Objects that are new or changed. */
  readonly set?: readonly T[];
  /** The `namespace/name` of each deleted object. */
  readonly gone?: readonly string[];
  /** All existing objects have been sent. */
  readonly synced?: true;
  readonly log?: readonly LogItem[];
  /** No more messages follow, because the log has ended or because of the error in this message. */
  readonly end?: true;
  readonly error?: ApiStatus;
  /** Sent every few seconds with the ID {@link heartbeatId}: whether the page receives changes from the cluster. */
  readonly current?: boolean;
}

/** The ID of messages that are about the connection. The page's own IDs start at 1. */
export const heartbeatId = 0;

/** The response of `GET /api/session`. */
export interface SessionInfo {
  /** The viewer's user name in the cluster. Absent if the cluster does not report it. */
  readonly user?: string;
  /** Address of the API server. */
  readonly server: string;
  /** The namespace that the page shows first. */
  readonly namespace: string;
  /** Whether the console runs on the viewer's machine, with the viewer's kubeconfig. */
  readonly own: boolean;
  /** When the page should post to {@link refreshPath}, in milliseconds from now. Absent without a refresh token. */
  readonly refreshInMs?: number;
}

/** A POST to this path replaces the token of a login. It returns {@link OverflowCookies}. */
export const refreshPath = "/tokens/refresh";

/** The reason of a 401 for a request that had no effect and can be repeated after a refresh. */
export const tokenExpiredReason = "TokenExpired";

/** The server closes a WebSocket with this code when the login or its token expires. */
export const loginExpiredCode = 4401;

/** An encrypted part of a login that is too large for response headers, so the page has to store it. */
export interface OverflowCookie {
  readonly name: string;
  /** Empty to delete a cookie that is left over from a longer token. */
  readonly value: string;
  readonly path: string;
  readonly maxAgeMs: number;
}

export interface OverflowCookies {
  readonly cookies: readonly OverflowCookie[];
}

/** What single sign-on passes to the page, as URL-encoded JSON in the `meta` element named {@link loginHandoverName}. */
export interface LoginHandover extends OverflowCookies {
  /** The page that the user asked for. */
  readonly to: string;
}

export const loginHandoverName = "krt-login";

/** The response of `GET /api/logins`, which needs no login. It lists the login methods other than a token. */
export interface Logins {
  /** Whether users can log in through `GET /login?to=PATH`. */
  readonly singleSignOn: boolean;
  /** The console was started by `krt console`, so only the link that it printed logs a user in. */
  readonly linkOnly?: true;
}

/** A job of a WorkflowRun as it was defined. `GET /api/plan/NAMESPACE/NAME` returns these in dependency order. */
export interface PlannedJob {
  readonly id: string;
  /** The job's `name`, which can contain expressions. */
  readonly title?: string;
  readonly needs: readonly string[];
  readonly steps: readonly PlannedStep[];
}

export interface PlannedStep {
  readonly name: string;
  /** The step's `name` as it was written, if that differs from its identifier. It can contain expressions. */
  readonly title?: string;
  /** The statechart that drives the step. */
  readonly chart: "step" | "step-gate" | "step-action";
  /** The values that a gate asks for, by name. */
  readonly answers?: NonNullable<NonNullable<StepSpec["suspend"]>["outputs"]>;
}

/** What the user may create in a namespace. This is the response of `GET /api/rights/NAMESPACE`. */
export interface Permissions {
  /** WorkflowActions. */
  readonly act: boolean;
  /** WorkflowRuns. */
  readonly start: boolean;
}

/** The body of `POST /api/start/NAMESPACE/WORKFLOW`, with the inputs as the user typed them. */
export interface StartRequest {
  readonly inputs: Readonly<Record<string, string>>;
}

/** The response of `GET /api/workflows/NAMESPACE/NAME`. */
export interface WorkflowOutline {
  /** The jobs in dependency order, each with a few words about what it does. */
  readonly jobs: readonly (Pick<PlannedJob, "id" | "needs"> & { readonly detail: string })[];
  /** The next scheduled times, in RFC 3339 format. */
  readonly upcoming: readonly string[];
}

/** What the user may do with one Run. This is the response of `GET /api/rights/NAMESPACE/runs/NAME`. */
export interface RunPermissions {
  readonly cancel: boolean;
  /** Connect to a session. */
  readonly connect: boolean;
  /** Call a function. */
  readonly call: boolean;
}

/** What the user may do with one Function. This is the response of `GET /api/rights/NAMESPACE/functions/NAME`. */
export interface FunctionPermissions {
  readonly call: boolean;
  readonly rollback: boolean;
}

/** The body of `POST /api/calls/NAMESPACE/FUNCTION`. */
export interface TestCall {
  readonly body: string;
  readonly contentType: string;
}

/** The outcome of a {@link TestCall}. A stream that fails partway has both a response and a failure. */
export interface TestCallResult {
  readonly durationMs: number;
  readonly response?: {
    readonly code: number;
    readonly contentType: string;
    readonly sizeBytes: number;
    /** Absent if the body is not UTF-8. */
    readonly text?: string;
  };
  readonly failure?: { readonly message: string; readonly advice?: string; readonly trace?: string };
}

/** A message of the Session API on the WebSocket `/api/terminal/NAMESPACE/SESSION`. */
export interface TerminalFrame<T extends ClientMessage | SessionMessage> {
  readonly message: T;
  /** The payload in base64. */
  readonly data?: string;
}

/** The server sends this once it has connected to the session, or before it closes a terminal's WebSocket for good. */
export type TerminalNotice = { readonly connected: true } | { readonly error: string };

/** The response to a rejected request: a Status that, for an action, also has the name of the WorkflowAction. */
export interface Refusal extends ApiStatus {
  readonly action?: string;
}

/** The header that every mutating request must have. Other sites cannot send it. */
export const intentHeader = "x-krt-console";
