/**
 * The embedded API server. It implements Kubernetes semantics in process, for the kruntimes kinds and the few built-in
 * kinds that kruntimes uses.
 *
 * It deliberately differs from Kubernetes 1.34 in these ways:
 * - There is no RBAC, so every authenticated caller may do everything, and access reviews return "allowed".
 * - There are no managedFields and no server-side apply.
 * - Built-in kinds have no schema. Unknown members of their specs are kept, even under `fieldValidation=Strict`.
 * - Strategic merge patch is rejected for custom kinds (415).
 * - Integers in rules are exact up to 2^53, and larger values are an error. Rules have no cost limit. Functions outside
 *   the documented subset of CEL are rejected when the CRD is loaded.
 * - A Pod can be bound by updating `spec.nodeName`, as well as through `pods/binding`.
 * - A rejected JSON patch gives the reason in `details.causes`, and the error for an unknown resource lists the
 *   available ones.
 * - Deleting a collection ignores `limit`, and one change history serves both watches and pagination.
 */

export type { AdmissionRequest, AdmissionRule, MutationRule, Violation } from "./admission.ts";
export type { CustomResourceDefinition } from "./crd/types.ts";
export type { Fault, FaultRequest, WatchEventFault, WatchInfo } from "./faults.ts";
export { createMemoryStorage } from "./memory-storage.ts";
export { type ApiServer, createApiServer } from "./server.ts";
export type { Change, Storage } from "./storage.ts";
export type { Kind, StoredObject, UserInfo } from "./types.ts";
