import type { Intent } from "./observe.ts";
import type { Workload } from "./workload.ts";

/**
 * A write for the caller to perform. Until `Engine.finished` is called, the engine ignores the Run, except for reports
 * of why it is waiting.
 */
export interface PendingWrite {
  readonly run: Workload;
  readonly intent: Intent;
}

export type WriteResult =
  /** The status was written and the cache shows it. */
  | { readonly kind: "written" }
  /** The Run has changed since the decision was made. If set, `version` is known to be outdated. */
  | { readonly kind: "superseded"; readonly version?: string | undefined }
  /** The status was written, but the cache does not show it yet. `version` is the previous version. */
  | { readonly kind: "unseen"; readonly version: string | undefined }
  /** The write failed, and did not take effect. */
  | { readonly kind: "failed" };
