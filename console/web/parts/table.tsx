import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { KubeObject } from "#api/meta.ts";
import { useTableFocus } from "../browser/table-focus.ts";

export interface Column<T> {
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** The cell that names the row. */
  readonly main?: true;
  /** Hidden on narrow screens. */
  readonly wide?: true;
}

interface Props<T> {
  readonly columns: readonly Column<T>[];
  readonly rows: readonly T[];
  /** False while rows are still arriving. Default: true. */
  readonly isComplete?: boolean;
  /** Wraps long names and messages instead of cutting them off. All rows are then rendered, as their heights differ. */
  readonly wraps?: boolean;
  readonly empty: ComponentChildren;
}

/** The height of a row in pixels, which must match the style sheet. */
const rowHeight = 44;
const overscanRows = 15;

/** A table of Kubernetes objects. */
export function Table<T extends KubeObject>(props: Props<T>) {
  return <Rows {...props} keyOf={({ metadata }) => metadata.uid ?? metadata.name} />;
}

/** A table of any length. Only the visible rows and the row that has the Tab stop are rendered. */
export function Rows<T>(props: Props<T> & { readonly keyOf: (row: T, index: number) => string }) {
  const { columns, rows, keyOf, isComplete = true, wraps = false, empty } = props;
  const body = useRef<HTMLTableSectionElement>(null);
  const [range, setRange] = useState({ first: 0, last: 60 });
  useEffect(() => {
    const updateRange = () => {
      const top = -(body.current?.getBoundingClientRect().top ?? 0);
      const first = Math.max(0, Math.floor(top / rowHeight) - overscanRows);
      setRange((old) => {
        const last = first + Math.ceil(innerHeight / rowHeight) + 2 * overscanRows;
        return old.first === first && old.last === last ? old : { first, last };
      });
    };

    updateRange();
    addEventListener("scroll", updateRange, { passive: true });
    addEventListener("resize", updateRange);
    return () => {
      removeEventListener("scroll", updateRange);
      removeEventListener("resize", updateRange);
    };
  }, []);
  const keys = rows.map(keyOf);
  const { active, ...handlers } = useTableFocus(body, keys, isComplete);
  if (rows.length === 0) return <p class="dim empty">{empty}</p>;

  const { first, last } = wraps ? { first: 0, last: rows.length } : range;
  const visible = Array.from({ length: last - first }, (_, offset) => first + offset);
  const renderedIndexes = [...new Set([...visible, active])]
    .filter((index) => index < rows.length)
    .sort((a, b) => a - b);
  const gap = (key: string, count: number) =>
    count > 0 ? [<Gap key={key} rows={count} columns={columns.length} />] : [];
  return (
    <table class={wraps ? "rows wraps" : "rows"} aria-rowcount={rows.length + 1}>
      <thead>
        <tr>
          {columns.map(({ title, wide }) => (
            <th key={title} scope="col" class={wide ? "wide" : ""}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody ref={body} {...handlers}>
        {[
          ...renderedIndexes.flatMap((index, at) => [
            ...gap(at === 0 ? "above" : "between", index - (renderedIndexes[at - 1] ?? -1) - 1),
            <tr key={keys[index]} data-key={keys[index]} aria-rowindex={index + 2}>
              {columns.map((column) => (
                <Cell key={column.title} column={column} row={rows[index] as T} />
              ))}
            </tr>,
          ]),
          ...gap("below", rows.length - (renderedIndexes.at(-1) ?? -1) - 1),
        ]}
      </tbody>
    </table>
  );
}

function Cell<T>({ column: { cell, main, wide }, row }: { readonly column: Column<T>; readonly row: T }) {
  return main ? <th scope="row">{cell(row)}</th> : <td class={wide ? "wide" : ""}>{cell(row)}</td>;
}

/** A spacer for the rows that are not rendered. */
function Gap({ rows, columns }: { readonly rows: number; readonly columns: number }) {
  return (
    <tr class="gap">
      <td colSpan={columns} style={{ height: `${rows * rowHeight}px` }} />
    </tr>
  );
}
