import { expect, test } from "vitest";
import { cluster, translate } from "#workflows/testing/github.ts";
import { placeOf, withoutLeft } from "./runners.ts";

test.each([
  ["ubuntu", "ubuntu"],
  [["self-hosted", "ubuntu"], "ubuntu"],
  [{ group: "large", labels: "ubuntu" }, "ubuntu"],
  [{ group: "ubuntu" }, "ubuntu"],
  ["macos", undefined],
])("runs-on %j is on %s", (written, runsOn) => {
  expect(placeOf(written, undefined, cluster)).toEqual({ runsOn, runtimes: runsOn ? [runsOn] : [] });
});

test("each value of a matrix has its Runtime, and those without one are left out", () => {
  const matrix = {
    os: ["ubuntu-22", "macos"],
    n: [1],
    include: [{ os: "ubuntu-24" }, { os: "windows" }, { n: 2 }],
    exclude: [{ os: "macos" }],
  };
  const place = placeOf("${{ matrix.os }}", matrix, cluster);
  expect(place).toMatchObject({
    runsOn:
      "${{ case(format('{0}', matrix.os) == 'ubuntu-22', 'ubuntu-22', format('{0}', matrix.os) == 'ubuntu-24', 'ubuntu-24', 'ubuntu-22') }}",
    runtimes: ["ubuntu-22", "ubuntu-24"],
    left: { labels: ["macos", "windows"] },
  });
  expect(withoutLeft(matrix, place)).toEqual({ os: ["ubuntu-22"], n: [1], include: [{ os: "ubuntu-24" }, { n: 2 }] });
});

test("the label may be a member of a value, and one Runtime needs no choice", () => {
  const matrix = { target: [{ os: "ubuntu" }, { os: "ubuntu" }] };
  expect(placeOf("${{ matrix.target.os }}", matrix, cluster)).toEqual({ runsOn: "ubuntu", runtimes: ["ubuntu"] });
});

test.each([
  ["${{ matrix.os }}-latest", ["mac"]],
  ["${{ matrix.os == 'mac' && 'macos-14' || 'ubuntu-latest' }}", ["mac"]],
  ["${{ format('{0}-latest', matrix.os) }}", ["mac"]],
])("the label %s is worked out for each value", (label, left) => {
  const place = placeOf(label, { os: ["ubuntu", "mac"] }, cluster);
  expect([place.runsOn, place.left?.values]).toEqual(["ubuntu-latest", left]);
});

test.each([
  ["${{ inputs.big && 'large' || 'ubuntu' }}", "{}"],
  ["${{ matrix.os }}", `"\${{ fromJSON(inputs.all) }}"`],
  ["${{ matrix.os }}", `{os: "\${{ fromJSON(inputs.all) }}"}`],
  ["${{ matrix.os }}-${{ matrix.v }}", "{os: [ubuntu], v: [1]}"],
])("the label %s with the matrix %s is chosen when the job begins", (label, matrix) => {
  const text = `jobs: {a: {runs-on: "${label}", strategy: {matrix: ${matrix}}, steps: [{run: x}, {run: y, if: always()}]}}`;
  expect(translate(text).spec.jobs.a?.["runs-on"]).toBe(label);
  const runtimeOf = (name: string) => (/^(ubuntu|self-hosted)/.test(name) ? "here" : undefined);
  const { spec, said } = translate(text, { isLocal: true, runtimeOf });
  expect(spec.jobs.a).toMatchObject({
    "runs-on": "here",
    steps: [
      {},
      { if: expect.stringMatching(/'macos'.*'windows'\)$/) },
      { if: expect.stringMatching(/ && \(always\(\)\)$/) },
    ],
  });
  expect(said).toEqual([expect.stringContaining("chosen when the job begins")]);
});

test("a job that no machine is for says nothing of its matrix, and has its outputs empty", () => {
  const job = `{runs-on: macos, continue-on-error: "\${{ matrix.x }}", outputs: {o: x}, strategy: {matrix: {x: [true]}}}`;
  const { a } = translate(`jobs: {a: ${job}}`).spec.jobs;
  expect([a?.if, a?.outputs, JSON.stringify(a).includes("matrix")]).toEqual(["false", { o: "" }, false]);
});
