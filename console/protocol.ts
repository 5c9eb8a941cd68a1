/** What the console's page and its server tell each other. Types and names only: the page takes them in. */
import type { StepSpec } from "#api/kinds/job.ts";
import type { LogItem } from "#api/log-api.ts";
import type { ApiStatus, KubeObject } from "#api/meta.ts";

/** Kinds that can be watched, by their plural. */
export const watchable = [
  "workflowruns",
  "workflowactions",
  "workflows",
  "runs",
  "runtimes",
  "persistentworkspaces",
  "pods",
  "events",
] as const;
export type Watchable = (typeof watchable)[number];

/** The objects that a viewer is watching. */
export interface Selection {
  readonly resource: Watchable;
  /** Absent: all namespaces. */
  readonly namespace?: string;
  /** One object, whole. Lists have of each object only what lists show. */
  readonly name?: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** Sends whole objects, also without a `name`. */
  readonly detail?: "full";
}

/** The log of a Run, from its first record on. */
export interface LogTopic {
  readonly namespace: string;
  readonly name: string;
  readonly attempt?: number;
  /** Where to go on. */
  readonly cursor?: string;
}

/** From the page, over the WebSocket: begins or ends to follow something. Ids are the page's own. */
export type Ask =
  | { readonly id: number; readonly watch: Selection }
  | { readonly id: number; readonly log: LogTopic }
  | { readonly id: number; readonly end: true };

/** To the page: what changed, together. */
export interface ServerMessage<T extends KubeObject = KubeObject> {
  readonly id: number;
  /** Objects that are new or changed. */
  readonly set?: readonly T[];
  /** `namespace/name` of objects that are gone. */
  readonly gone?: readonly string[];
  /** Everything there is was told. */
  readonly synced?: true;
  readonly log?: readonly LogItem[];
  /** Nothing more comes: the log has ended, or this is why. */
  readonly end?: true;
  readonly error?: ApiStatus;
  /** Sent every few seconds with the ID {@link heartbeatId}: whether the page receives changes from the cluster. */
  readonly current?: boolean;
}

/** The ID of messages that are about the connection. The page's own IDs start at 1. */
export const heartbeatId = 0;

/** Answer of `GET /api/session`. */
export interface SessionInfo {
  /** As the cluster knows whoever looks; absent where it does not tell. */
  readonly user?: string;
  /** Address of the API server. */
  readonly server: string;
  /** Where the page begins. */
  readonly namespace: string;
  /** Whether the console runs on the machine of whoever looks, with their own kubeconfig. */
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
  /** Empty to delete what a longer token left behind. */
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

/** Answer of `GET /api/logins`, which everybody may ask: how people get in, besides a token. */
export interface Logins {
  /** By `GET /login?to=PATH`. */
  readonly singleSignOn: boolean;
  /** The console was started by `krt console`, so only the link that it printed logs a user in. */
  readonly linkOnly?: true;
}

/** A job of a WorkflowRun as its definition has it; answer of `GET /api/plan/NAMESPACE/NAME`, in the order of the graph. */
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
  /** Which statechart moves it. */
  readonly chart: "step" | "step-gate" | "step-action";
  /** What a gate asks for; values by name. */
  readonly answers?: NonNullable<NonNullable<StepSpec["suspend"]>["outputs"]>;
}

/** What the user may create in a namespace. This is the response of `GET /api/rights/NAMESPACE`. */
export interface Permissions {
  /** WorkflowActions. */
  readonly act: boolean;
  /** WorkflowRuns. */
  readonly start: boolean;
}

/** Body of `POST /api/start/NAMESPACE/WORKFLOW`: inputs as people typed them. */
export interface StartRequest {
  readonly inputs: Readonly<Record<string, string>>;
}

/** The response to a rejected request: a Status that, for an action, also has the name of the WorkflowAction. */
export interface Refusal extends ApiStatus {
  readonly action?: string;
}

/** Header of every request that changes something: other sites cannot send it. */
export const intentHeader = "x-krt-console";
