import { percentile } from "./percentiles.ts";

/** One metric across all repetitions. `floors` holds the baseline without kruntimes for each repetition. */
export interface Row {
  readonly name: string;
  readonly values: number[];
  readonly floors: number[];
  readonly budget: string | undefined;
}

export class Table {
  readonly rows: Row[] = [];

  /**
   * Records one repetition.
   * @param name the metric's name, including its unit
   */
  add(
    name: string,
    value: number,
    { floor, budget }: { readonly floor?: number | undefined; readonly budget?: string | undefined } = {},
  ): void {
    const row = this.rows.find((one) => one.name === name) ?? { name, values: [], floors: [], budget };
    if (row.values.length === 0) this.rows.push(row);
    row.values.push(value);
    if (floor !== undefined) row.floors.push(floor);
  }

  /**
   * Renders the table as Markdown.
   * @param earlier rows from another run. Ratios are compared where available, because machines differ.
   */
  render(earlier?: readonly Row[]): string {
    const head = ["measure", "min / median / max", "floor", "ratio", "budget", ...(earlier ? ["earlier"] : [])];
    const lines = this.rows.map((row) => {
      const before = earlier?.find(({ name }) => name === row.name);
      return [
        row.name,
        (row.values.length === 1 ? [0] : [0, 0.5, 1]).map((share) => shown(percentile(row.values, share))).join(" / "),
        ...(row.floors.length > 0 ? [shown(percentile(row.floors, 0.5)), shown(comparable(row))] : ["", ""]),
        row.budget ?? "",
        ...(earlier ? [before ? shown(comparable(before)) : ""] : []),
      ];
    });
    return [head, head.map(() => "---"), ...lines].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
  }
}

const comparable = ({ values, floors }: Row) =>
  percentile(
    values.map((value, n) => value / (floors[n] ?? 1)),
    0.5,
  );
const shown = (value: number) => String(Number(value.toPrecision(3)));
