import { expect, test } from "vitest";
import { drawPlot, type Plot } from "./generate-plots.ts";

const page = `# Performance

## Steps

| Measurement | Result | Baseline |
| --- | --- | --- |
| A step with \`a < b\` | 100 to 200 ms | 1,000 to 2,000 ms with a Pod |
| Steps per second | 20 to 22 | 30 |
| A workflow | 500 ms, and 3 writes | |

## Other

| Measurement | Result |
| --- | --- |
| Another time | 9,000 ms |
`;
const plot: Plot = { heading: "Steps", title: "Time", unit: "ms", columns: ["Result", "Baseline"] };

test("the figures in the plot's unit are drawn to scale, each with its range and its text", () => {
  const svg = drawPlot(page, plot);
  const widths = [...svg.matchAll(/h([\d.]+)v12/g)].map(([, width]) => Number(width));
  expect(widths).toEqual([40, 20, 400, 200, 100, 100]);
  expect(svg).toContain(">A step with a &lt; b<");
  expect(svg).toContain(">1,000 to 2,000 ms with a Pod<");
  expect(svg).toContain(">500 ms<");
  expect(svg).not.toContain("Steps per second");
});

test.each([{ heading: "Renamed" }, { unit: "MB/s" }, { columns: ["Result", "Floor"] }])(
  "a plot that no longer matches its table is an error: %j",
  (change) => {
    expect(() => drawPlot(page, { ...plot, ...change })).toThrow(/the table under ".*" needs figures/);
  },
);
