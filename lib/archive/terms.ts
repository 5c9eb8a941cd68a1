/**
 * A term is the hash of a scope and of one fact about a record, such as its phase or a label. Hashing gives values of
 * any size and content a short key. Terms are stored, so changing how they are computed requires a migration. To add
 * search terms, increase the number in `versionTerm` instead.
 */
import { hash } from "node:crypto";
import { type LabelRequirement, parseLabelRequirements } from "#api/kubernetes/label-selector.ts";
import { errorMessage } from "#util/error-message.ts";
import { effectiveInputs, givenInputs } from "#workflows/inputs/run-inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { readTemplateSnapshot } from "#workflows/templates/snapshot.ts";
import { type ArchiveQuery, type ArchiveRecord, InvalidQueryError, type MemberRef } from "./port.ts";
import { entriesOf, expiringEntriesOf, membersOf } from "./record.ts";

const termOf = (scope: string, ...fact: string[]): Buffer =>
  hash("sha256", JSON.stringify([scope, ...fact]), "buffer").subarray(0, 15);

const allNamespaces = "*";

/** The term that every record has. */
export const everyRunTerm: Buffer = termOf(allNamespaces);

/**
 * Marks a record that has all search terms of this release. Unlike a column, the mark is removed when the
 * previous release replaces the terms after a rollback. Stored records from before release 0.4.0 have no mark.
 */
export const versionTerm: Buffer = termOf(allNamespaces, "version", "2");

export const entryTerm = (namespace: string, entry: string): Buffer => termOf(namespace, "entry", entry);

/** Spares a sweep from reading the records whose artifacts never expire. */
export const expiringTerm = (namespace: string, entry: string): Buffer => termOf(namespace, "expiring", entry);

export const memberTerm = (namespaceUid: string, { kind, name = "", uid }: MemberRef): Buffer =>
  uid === undefined ? termOf(namespaceUid, kind, "name", name) : termOf(namespaceUid, kind, "uid", uid);

type Filters = Omit<ArchiveQuery, "limit">;

function factsOf({ name, uid, workflow, phase, reason, restoredFrom, inputs = {} }: Filters): string[][] {
  return [
    ["name", name],
    ["uid", uid],
    // A busy Workflow may rarely fail while others often do. Neither term alone would then narrow the search.
    ["workflow", workflow, phase],
    ["workflow", workflow],
    ["phase", phase],
    ["reason", reason],
    ["restoredFrom", restoredFrom],
    ...Object.entries(inputs).map((input) => ["input", ...input]),
  ].filter((fact): fact is string[] => !fact.includes(undefined));
}

/** A search finds the value that the jobs saw, such as `true`, and also the value as it was written, such as `yes`. */
function inputFactsOf({ workflowRun, snapshot }: ArchiveRecord): string[][] {
  const read = snapshot && readTemplateSnapshot(snapshot, workflowRun);
  const workflow = read?.ok ? read.snapshot.workflow?.spec : undefined;
  const declared = Object.entries(workflow ? plainTriggers(workflow).inputs : {});
  const defaults = Object.fromEntries(declared.map(([name, input]) => [name, input?.default]));
  const written = { ...defaults, ...givenInputs(workflowRun) };
  const effective = workflow ? effectiveInputs(workflow, workflowRun) : {};
  return [...Object.entries(written), ...Object.entries(effective)]
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ["input", name, typeof value === "string" ? value : JSON.stringify(value)]);
}

/** Returns the terms that lists search for. */
export function searchTermsOf(namespaceUid: string, record: ArchiveRecord): Buffer[] {
  const { metadata, spec, status } = record.workflowRun;
  const { name, uid, labels = {} } = metadata;
  const facts = [
    [],
    ...factsOf({
      name,
      uid,
      workflow: spec.workflowRef?.name,
      phase: status?.phase,
      reason: status?.reason,
      restoredFrom: status?.restoredFrom?.uid,
    }),
    ...inputFactsOf(record),
    ...Object.entries(labels).flatMap(([key, value]) => [
      ["label", key],
      ["label", key, value],
    ]),
  ];
  return [versionTerm, ...facts.flatMap((fact) => [termOf(namespaceUid, ...fact), termOf(allNamespaces, ...fact)])];
}

/** Yields all terms of a record, possibly with duplicates. It is lazy, because a large run has over 100,000 terms. */
export function* termsOf(namespaceUid: string, record: ArchiveRecord): Generator<Buffer> {
  const { namespace = "" } = record.workflowRun.metadata;
  yield* searchTermsOf(namespaceUid, record);
  for (const { kind, object } of membersOf(record)) {
    for (const key of ["name", "uid"] as const)
      yield termOf(namespaceUid, kind.resource.kind, key, object.metadata[key]);
  }

  for (const entry of entriesOf(record)) yield entryTerm(namespace, entry);
  for (const entry of expiringEntriesOf(record)) yield expiringTerm(namespace, entry);
}

/** A run matches if it has one term of each group in `required`, and no term of `excluded`. */
export interface TermFilter {
  /** Never empty. */
  readonly required: readonly (readonly Buffer[])[];
  readonly excluded: readonly Buffer[];
}

/** Bounds the work that one request can cause. */
const maxQueryTerms = 100;

/** @throws InvalidQueryError */
export function filterOf(query: Filters): TermFilter {
  const term = (...fact: string[]) => termOf(query.namespaceUid ?? allNamespaces, ...fact);
  const required = factsOf(query).map((fact) => [term(...fact)]);
  const excluded: Buffer[] = [];
  for (const { key, operator, values } of requirementsOf(query.labelSelector ?? "")) {
    const terms = values.length === 0 ? [term("label", key)] : values.map((value) => term("label", key, value));
    if (operator === "In" || operator === "Exists") required.push(terms);
    else if (operator === "NotIn" || operator === "DoesNotExist") excluded.push(...terms);
    else
      throw new InvalidQueryError(`labelSelector: the archive cannot compare "${key}" with < or >; use "in" instead`);
  }

  if (required.flat().length + excluded.length > maxQueryTerms) {
    throw new InvalidQueryError(`the selectors have more than ${maxQueryTerms} values; split the request`);
  }

  return { required: required.length > 0 ? required : [[term()]], excluded };
}

function requirementsOf(selector: string): LabelRequirement[] {
  try {
    return parseLabelRequirements(selector);
  } catch (error) {
    throw new InvalidQueryError(`labelSelector: ${errorMessage(error)}`);
  }
}
