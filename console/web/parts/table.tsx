import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { KubeObject } from "#api/meta.ts";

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
  readonly empty: ComponentChildren;
}

/** The height of a row in pixels, which must match the style sheet. */
const rowHeight = 44;
const spare = 15;

/** A table of any length. Only the visible rows are rendered. */
export function Table<T extends KubeObject>({ columns, rows, empty }: Props<T>) {
  const body = useRef<HTMLTableSectionElement>(null);
  const [range, setRange] = useState({ first: 0, last: 60 });
  useEffect(() => {
    const look = () => {
      const top = -(body.current?.getBoundingClientRect().top ?? 0);
      const first = Math.max(0, Math.floor(top / rowHeight) - spare);
      setRange((old) => {
        const last = first + Math.ceil(innerHeight / rowHeight) + 2 * spare;
        return old.first === first && old.last === last ? old : { first, last };
      });
    };
    look();
    addEventListener("scroll", look, { passive: true });
    addEventListener("resize", look);
    return () => {
      removeEventListener("scroll", look);
      removeEventListener("resize", look);
    };
  }, []);
  if (rows.length === 0) return <p class="dim empty">{empty}</p>;
  const shown = rows.slice(range.first, range.last);
  const below = Math.max(0, rows.length - range.last);
  return (
    <table aria-rowcount={rows.length + 1}>
      <thead>
        <tr>
          {columns.map(({ title, wide }) => (
            <th key={title} scope="col" class={wide ? "wide" : ""}>
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody ref={body}>
        {range.first > 0 && <Gap rows={Math.min(range.first, rows.length)} columns={columns.length} />}
        {shown.map((row, index) => (
          <tr key={row.metadata.uid ?? row.metadata.name} aria-rowindex={range.first + index + 2}>
            {columns.map(({ title, cell, main, wide }) =>
              main ? (
                <th key={title} scope="row">
                  {cell(row)}
                </th>
              ) : (
                <td key={title} class={wide ? "wide" : ""}>
                  {cell(row)}
                </td>
              ),
            )}
          </tr>
        ))}
        {below > 0 && <Gap rows={below} columns={columns.length} />}
      </tbody>
    </table>
  );
}

/** A spacer for the rows that are not rendered. */
function Gap({ rows, columns }: { readonly rows: number; readonly columns: number }) {
  return (
    <tr class="gap">
      <td colSpan={columns} style={{ height: `${rows * rowHeight}px` }} />
    </tr>
  );
}
