import { jsonEqual } from "#util/json.ts";
import { deepFreeze } from "#util/json-edit.ts";
import { type AdmissionRequest, admit } from "../admission.ts";
import type { Context } from "../context.ts";
import { invalidObject, invalidOptions } from "../errors.ts";
import { type FieldError, notSupported } from "../field-errors.ts";
import { shareJson } from "../json.ts";
import { inheritMetadata, validateMetadata, validateMetadataUpdate } from "../metadata.ts";
import { applyJsonPatch, parseJsonPatch } from "../patch/json-patch.ts";
import type { Draft, ReadonlyDraft, StoredObject, Target, VerbRequest } from "../types.ts";

/** The object as clients of this version read it. */
export function encode(target: Pick<Target, "kind">, object: StoredObject): StoredObject {
  return target.kind.encode?.(object) ?? object;
}

/** @throws StatusError 422 when there are errors. */
export function rejectInvalid(target: Target, name: string, errors: readonly FieldError[]): void {
  if (errors.length > 0) throw invalidObject(target.kind, name, errors);
}

/**
 * Returns whether the write is a dry run (`dryRun=All`).
 *
 * @param options the name of the verb's options type, e.g. `CreateOptions`.
 * @throws StatusError 422 for an unknown value.
 */
export function isDryRun(query: VerbRequest["query"], options: string): boolean {
  const { dryRun } = query;
  if (dryRun === undefined || dryRun === "") return false;
  if (dryRun !== "All") throw invalidOptions(options, [notSupported("dryRun", [dryRun], ["All"])]);
  return true;
}

/**
 * Turns a draft into the object that an update of `old` would store. It keeps the fields that the server owns, shares
 * unchanged parts by reference, updates the generation, and validates the result.
 *
 * @returns `old` itself when the update changes nothing.
 * @throws StatusError 422
 */
export function prepareUpdate(target: Target, draft: Draft, old: StoredObject): Draft | StoredObject {
  const { kind, subresource } = target;
  inheritMetadata(draft, old);
  kind.prepareUpdate?.(draft, old, subresource);
  shareUnchanged(draft, old);
  if (kind.generation && subresource === undefined && changesSpec(draft, old, kind.subresources.has("status"))) {
    draft.metadata.generation = (old.metadata.generation ?? 0) + 1;
  }

  rejectInvalid(target, old.metadata.name, [
    ...validateMetadata(kind, draft),
    ...validateMetadataUpdate(draft, old),
    ...kind.validate(draft, old, subresource),
  ]);
  kind.complete?.(draft);
  shareUnchanged(draft, old);
  return changesNothing(draft, old) ? old : draft;
}

function shareUnchanged(draft: Draft, old: StoredObject): void {
  for (const key of Object.keys(draft)) {
    if (key !== "metadata") draft[key] = shareJson(draft[key], old[key]);
  }
}

function membersOf(a: object, b: object): Set<string> {
  return new Set([...Object.keys(a), ...Object.keys(b)]);
}

function changesSpec(draft: Draft, old: StoredObject, ownStatus: boolean): boolean {
  for (const key of membersOf(draft, old)) {
    if (key === "metadata" || (key === "status" && ownStatus)) continue;
    if (draft[key] !== old[key]) return true;
  }

  return false;
}

function changesNothing(draft: Draft, old: StoredObject): boolean {
  for (const key of membersOf(draft, old)) {
    if (key !== "metadata" && draft[key] !== old[key]) return false;
  }

  return jsonEqual({ ...draft.metadata, resourceVersion: "" }, { ...old.metadata, resourceVersion: "" });
}

/**
 * Runs the admission rules for a write, synchronously if the rules are synchronous.
 * @param warnings receives their warnings
 */
export function admitWrite(
  context: Context,
  request: Pick<VerbRequest, "target" | "user">,
  operation: "CREATE" | "UPDATE" | "DELETE",
  { object, oldObject }: { readonly object: ReadonlyDraft | undefined; readonly oldObject: StoredObject | undefined },
  warnings: string[] = [],
): void | Promise<void> {
  if (context.admission.length === 0) return undefined;
  if (object !== undefined) deepFreeze(object); // a rule that modifies the object is a bug, so make it throw
  return admit(
    context.admission,
    request.target.kind,
    admissionRequest(request, operation, { object, oldObject }, warnings),
  );
}

/** Applies the changes of the mutation rule to a draft. */
export function applyMutation(
  context: Context,
  request: VerbRequest,
  draft: Draft,
  oldObject: StoredObject | undefined,
  warnings: string[],
): void | Promise<void> {
  if (context.mutation === undefined || request.target.subresource !== undefined) return;

  const patch = context.mutation(
    admissionRequest(request, oldObject ? "UPDATE" : "CREATE", { object: draft, oldObject }, warnings),
  );
  const apply = (changes: readonly object[]) => {
    if (changes.length > 0) Object.assign(draft, applyJsonPatch(draft, parseJsonPatch(changes)));
  };

  return patch instanceof Promise ? patch.then(apply) : apply(patch);
}

function admissionRequest(
  request: Pick<VerbRequest, "target" | "user">,
  operation: AdmissionRequest["operation"],
  { object, oldObject }: Pick<AdmissionRequest, "object" | "oldObject">,
  warnings: string[],
): AdmissionRequest {
  const { kind, namespace, subresource } = request.target;
  return {
    operation,
    resource: kind.resource,
    kind: kind.kind,
    subresource,
    namespace,
    name: (object ?? oldObject)?.metadata.name ?? "",
    object,
    oldObject,
    userInfo: request.user,
    warn: (text) => void warnings.push(text),
  };
}
