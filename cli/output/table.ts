import stringWidth from "fast-string-width";
import { cut } from "#sdk/text.ts";

type Cells = readonly string[];

/** Aligns columns three spaces apart, as kubectl does. The last column is not padded. */
export function tableLines(headers: Cells, rows: readonly Cells[], gap = 3): string[] {
  const lines = [headers, ...rows];
  const widths = headers.map((_, column) => widthOf(lines, column));
  return lines.map((cells) =>
    cells
      .map((cell, column) => (column === cells.length - 1 ? cell : pad(cell, widths[column] ?? 0)))
      .join(" ".repeat(gap))
      .trimEnd(),
  );
}

/** Like `padEnd`, but counts terminal columns. */
export const pad = (cell: string, width: number): string => cell + " ".repeat(Math.max(0, width - stringWidth(cell)));

const widthOf = (lines: readonly Cells[], column: number): number =>
  lines.reduce((longest, cells) => Math.max(longest, stringWidth(cells[column] ?? "")), 0);

const narrowGap = 2;
/** A column is not shortened below this width. */
const minWidth = 12;
/** Users copy names into other commands, so these columns are shortened last and never omitted. */
const essential = ["NAMESPACE", "NAME", "PHASE"];
/** The columns to omit first. A name usually starts with its Workflow, and a Pod matters only for debugging. */
const leastUseful = ["WORKFLOW", "POD", "JOBS", "PROGRESS"];
const lessUsefulThanTitle = ["WAITING", "SCHEDULED", "AGE"];

/**
 * Like {@link tableLines}, but no line is longer than `width`. Until the table fits, this function omits empty columns,
 * omits the least useful columns, shortens long cells, and omits columns from the right.
 */
export function fittedTableLines(headers: Cells, rows: readonly Cells[], width = Number.POSITIVE_INFINITY): string[] {
  const fullTable = tableLines(headers, rows);
  if (fullTable.every((line) => stringWidth(line) <= width)) return fullTable;

  const lines = [headers, ...rows];
  const allColumns = headers.map((header, index) => ({ header, index, width: widthOf(lines, index) }));
  const visibleColumns = new Set(allColumns.filter(({ index }) => widthOf(rows, index) > 0));
  const excess = () => [...visibleColumns].reduce((sum, column) => sum + column.width + narrowGap, -narrowGap) - width;
  const omit = (columns: typeof allColumns) => {
    for (const column of columns) if (excess() > 0) visibleColumns.delete(column);
  };

  const shorten = (columns: typeof allColumns) => {
    for (const column of columns.filter((column) => visibleColumns.has(column)).sort((a, b) => b.width - a.width)) {
      column.width -= Math.max(0, Math.min(excess(), column.width - minWidth));
    }
  };

  const optional = allColumns.filter(({ header }) => !essential.includes(header));
  const named = (names: Cells) => names.flatMap((name) => allColumns.filter(({ header }) => header === name));
  omit(named(leastUseful));
  // A title identifies a run, so it keeps its width until the less useful columns have been omitted.
  const titles = optional.filter(({ header }) => header === "TITLE");
  const others = optional.filter((column) => !titles.includes(column));
  if (titles.some((column) => visibleColumns.has(column))) omit(named(lessUsefulThanTitle));
  shorten(others);
  shorten(titles);
  omit([...others.toReversed(), ...titles]);
  shorten(allColumns);
  const [head = [], ...body] = lines.map((cells) =>
    [...visibleColumns].map((column) => cut(cells[column.index] ?? "", column.width)),
  );
  return tableLines(head, body, narrowGap).map((line) => cut(line, width));
}
