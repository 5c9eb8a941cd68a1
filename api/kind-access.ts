/** How the webhook, the gateway and the console treat requests for each kind. */

/** The verb `list` includes `watch`. */
export type Verb = "get" | "list" | "create" | "patch" | "delete";

export interface KindAccess {
  /**
   * Determines what happens to a write while the webhook is unavailable:
   * - `required`: It is rejected, because only the webhook checks the requester's permissions.
   * - `revalidated`: It is admitted, because the controller validates the object again.
   * - `configurable`: The chart's `webhook.failurePolicy` decides.
   */
  readonly admission: "required" | "revalidated" | "configurable";
  /**
   * The user whose fair share the object's Runs use. If the code is mutable, use `lastAuthor`, the last user to change
   * the spec.
   */
  readonly submitter?: "creator" | "lastAuthor";
  /** The requests that the gateway forwards to the API server. */
  readonly gatewayVerbs: readonly Verb[];
  /** Whether the console's pages can read and watch the kind. */
  readonly inConsole: boolean;
}

export const kindAccess = {
  runs: {
    admission: "configurable",
    submitter: "creator",
    gatewayVerbs: ["get", "list", "create", "patch"],
    inConsole: true,
  },
  runtimes: { admission: "configurable", gatewayVerbs: ["get"], inConsole: true },
  functions: { admission: "required", submitter: "lastAuthor", gatewayVerbs: ["get", "list"], inConsole: true },
  batches: {
    admission: "required",
    submitter: "creator",
    gatewayVerbs: ["get", "list", "create", "patch", "delete"],
    inConsole: true,
  },
  persistentworkspaces: { admission: "configurable", gatewayVerbs: [], inConsole: true },
  sessionsnapshots: { admission: "configurable", gatewayVerbs: ["get", "list", "create", "delete"], inConsole: false },
  workflows: { admission: "revalidated", gatewayVerbs: ["get"], inConsole: true },
  actions: { admission: "revalidated", gatewayVerbs: [], inConsole: false },
  workflowruns: {
    admission: "revalidated",
    submitter: "creator",
    gatewayVerbs: ["get", "list", "create", "delete"],
    inConsole: true,
  },
  workflowactions: { admission: "revalidated", gatewayVerbs: ["get", "list", "create"], inConsole: true },
} satisfies Record<string, KindAccess>;
