/** The parts of `krt describe` that all kinds share. */
import type { KindRecord } from "#api/kind-records.ts";
import type { KubeObject } from "#api/meta.ts";
import { adviceFor } from "#api/status/reason-advice.ts";
import type { Event } from "#kube/builtin.ts";
import { printable } from "#sdk/text.ts";
import { age } from "#util/human-duration.ts";
import type { ExplainableObject } from "../explain/state.ts";
import { labelPairs, readerOf } from "./format.ts";
import { tableLines } from "./table.ts";

type Field = readonly [label: string, value: string | number | undefined];

/** The columns that repeat the shared fields. */
const sharedColumns = ["Age", "Phase", "Reason", "Message"];

/** Describes an object with the columns of its kind's record, and any `more` fields. */
export function describeObject(
  { columns }: KindRecord,
  object: KubeObject,
  now: number,
  more: readonly Field[] = [],
): string[] {
  const columnFields = columns
    .filter(({ name }) => !sharedColumns.includes(name))
    .map((column): Field => [column.name, readerOf(column).read(object, now)]);
  return [
    ...fields([...identityFields(object, now), ...columnFields, ...more, ...statusFields(object as ExplainableObject)]),
    ...conditionLines(object as ExplainableObject),
  ];
}

export function identityFields(object: KubeObject, now: number): Field[] {
  const { name, namespace, creationTimestamp: created } = object.metadata;
  return [
    ["Name", name],
    ["Namespace", namespace],
    ["Labels", labelPairs(object).join(", ")],
    ["Created", created && `${created} (${age(created, now)} ago)`],
  ];
}

export const statusFields = ({ status, ...object }: ExplainableObject): Field[] => [
  ["Phase", status?.phase],
  ["Reason", status?.reason],
  ["Message", status?.message?.split("\n").map(printable).join("\n")],
  ["Advice", status?.phase === "Succeeded" ? undefined : adviceFor(status?.reason, object, status?.message)],
];

export const firstLine = (text = ""): string => printable(text.split("\n")[0] ?? "");

/** Formats a table. Returns nothing if there are no rows. */
export const table = (headers: string[], rows: string[][]): string[] =>
  rows.length === 0 ? [] : tableLines(headers, rows);

export const conditionLines = ({ status }: ExplainableObject): string[] =>
  section(
    "Conditions",
    table(
      ["TYPE", "STATUS", "REASON", "MESSAGE"],
      (status?.conditions ?? []).map((one) => [one.type, one.status, one.reason, firstLine(one.message)]),
    ),
  );

/** Formats labels with aligned values, and omits fields without a value. */
export function fields(allFields: readonly Field[]): string[] {
  const visibleFields = allFields.filter(([, value]) => value !== undefined && value !== "");
  const width = visibleFields.reduce((longest, [label]) => Math.max(longest, label.length), 0) + 2;
  return visibleFields.map(([label, value]) => {
    const [first = "", ...rest] = String(value).split("\n");
    return [`${`${label}:`.padEnd(width)}${first}`, ...rest.map((line) => `${" ".repeat(width)}${line}`)].join("\n");
  });
}

/** Formats a title followed by indented lines. Returns nothing if there are no lines. */
export function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines.map((line) => line && `  ${line}`)];
}

export function eventLines(events: readonly Event[], now: number): string[] {
  const last = (event: Event) => event.series?.lastObservedTime ?? event.eventTime ?? event.metadata.creationTimestamp;
  const ordered = events.toSorted((a, b) => Date.parse(last(a)) - Date.parse(last(b)));
  return table(
    ["AGE", "TYPE", "REASON", "FROM", "MESSAGE"],
    ordered.map((event) => [
      age(last(event), now),
      event.type ?? "",
      event.reason ?? "",
      event.reportingController ?? "",
      printable(event.note ?? ""),
    ]),
  );
}
