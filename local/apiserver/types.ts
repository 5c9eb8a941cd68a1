import type { NewMeta } from "#api/meta.ts";
import type { Requester } from "#kube/requester.ts";
import type { PrinterColumn, SchemaSource } from "./crd/types.ts";
import type { FieldError } from "./field-errors.ts";

/** Metadata of an object while a request is being worked on. */
export type DraftMeta = NewMeta;

/** A private copy of an object that a request is about to store. Its top level and its metadata may be modified. */
export interface Draft {
  apiVersion: string;
  kind: string;
  metadata: DraftMeta;
  [field: string]: unknown;
}

/** An object as stored: deeply frozen, shared by reference with every reader. */
export interface StoredObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Readonly<DraftMeta> & {
    readonly uid: string;
    readonly resourceVersion: string;
    readonly creationTimestamp: string;
  };
  readonly [field: string]: unknown;
}

/** An object that is prepared but may not be stored yet. It has no resourceVersion at creation. */
export type ReadonlyDraft = Omit<StoredObject, "metadata"> & { readonly metadata: Readonly<DraftMeta> };

/** Whether unknown fields are rejected, reported or dropped (the `fieldValidation` parameter). */
export type FieldValidation = "Strict" | "Warn" | "Ignore";

/** The fields that a scale subresource reads, as paths of member names. */
export interface ScalePaths {
  readonly specReplicas: readonly string[];
  readonly statusReplicas: readonly string[];
  readonly labelSelector?: readonly string[];
}

/** The dependencies that the hooks of a kind may use. */
export interface HookDeps {
  /** Milliseconds since the epoch. */
  now(): number;
}

/** One served version of a resource: its names, and where it differs from the common behaviour. */
export interface Kind {
  /** `""` for the core group. */
  readonly group: string;
  readonly version: string;
  /** `group/version`, or the version alone for the core group. */
  readonly apiVersion: string;
  readonly kind: string;
  readonly listKind: string;
  readonly plural: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  /** `plural.group`, which is used in errors and as the storage key. All versions of a resource share it. */
  readonly resource: string;
  /** Defined by a CustomResourceDefinition. */
  readonly custom: boolean;
  /** The schema of a custom kind as written in its CRD, for publishing. */
  readonly schema?: SchemaSource;
  /** Columns of a custom kind's table. */
  readonly columns?: readonly PrinterColumn[];
  readonly subresources: ReadonlySet<string>;
  readonly scale?: ScalePaths;
  /** Whether `metadata.generation` counts changes of anything but metadata and status. */
  readonly generation: boolean;
  /** Whether a PUT without resourceVersion overwrites. */
  readonly unconditionalUpdate: boolean;
  /** The fields that a field selector may use, besides metadata.name and metadata.namespace. */
  readonly selectable: ReadonlyMap<string, (object: StoredObject) => string>;
  /** Returns the error message for an unknown field label. */
  unknownField(label: string): string;
  /** Which rule names follow. */
  readonly nameRule: NameRule;
  /**
   * Converts a decoded body of this version to the stored form, by pruning and defaulting. Adds unknown fields to
   * `unknown`.
   */
  admit(draft: Draft, unknown: string[]): Draft;
  /** Converts the stored form to this version. If it is absent, no conversion is needed. */
  encode?(object: StoredObject): StoredObject;
  /** Sets the fields that the server owns at creation (status, defaults). */
  prepareCreate?(draft: Draft, deps: HookDeps): void;
  /** Restores the fields that an update must not change. `subresource` is undefined for the object itself. */
  prepareUpdate?(draft: Draft, old: StoredObject, subresource: string | undefined): void;
  /** Returns all validation errors of a prepared object. */
  validate(draft: Draft, old: StoredObject | undefined, subresource: string | undefined): FieldError[];
  /** Fills in the omitted fields of a validated object, as reading it back from storage would. */
  complete?(draft: Draft): void;
  /** Seconds between the request and the end of a graceful deletion; absent where deletion is immediate. */
  gracePeriod?(object: StoredObject, requested: number | undefined): number;
  /** Sets the fields outside metadata that change when a deletion has to wait. */
  prepareDelete?(draft: Draft): void;
  /**
   * Returns whether something other than metadata.finalizers blocks the deletion, such as the contents of a namespace.
   */
  holdsDeletion?(object: ReadonlyDraft | Draft): boolean;
  /** Returns the reason why an object cannot be deleted, or undefined if it can. */
  forbidsDeletion?(object: StoredObject): string | undefined;
  /** Whether an accepted deletion returns the object rather than a Status. */
  readonly returnsDeleted: boolean;
}

/** The naming rule of a kind. */
export type NameRule = "subdomain" | "label" | "label1035" | "path";

/** The object or collection that a request is about. */
export interface Target {
  readonly kind: Kind;
  /** `""` for cluster-scoped kinds and for collections over all namespaces. */
  readonly namespace: string;
  readonly name: string | undefined;
  readonly subresource: string | undefined;
}

/** Who sent a request, as admission sees it. */
export type UserInfo = Requester;

/** The response of a verb, before a transport serializes it. */
export interface VerbResponse {
  /** The HTTP status of the response. */
  readonly code: number;
  readonly body: unknown;
  /** Messages for `Warning` headers, e.g. unknown fields under `fieldValidation=Warn`. */
  readonly warnings: readonly string[];
}

/** A request after routing. */
export interface VerbRequest {
  readonly target: Target;
  readonly query: Readonly<Record<string, string | undefined>>;
  readonly body: unknown;
  /** Media type without parameters. */
  readonly contentType: string;
  readonly user: UserInfo | undefined;
}
