import { expect, test } from "vitest";
import { cluster } from "#workflows/testing/github.ts";
import { placeOf, withoutLeft } from "./runners.ts";

test.each([
  ["ubuntu", "ubuntu"],
  [["self-hosted", "ubuntu"], "ubuntu"],
  [{ group: "large", labels: "ubuntu" }, "ubuntu"],
  [{ group: "ubuntu" }, "ubuntu"],
  ["${{ inputs.big && 'large' || 'ubuntu' }}", "ubuntu"],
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
    runsOn: "${{ case(matrix.os == 'ubuntu-22', 'ubuntu-22', matrix.os == 'ubuntu-24', 'ubuntu-24', 'ubuntu-22') }}",
    runtimes: ["ubuntu-22", "ubuntu-24"],
    left: { labels: ["macos", "windows"] },
  });
  expect(withoutLeft(matrix, place)).toEqual({ os: ["ubuntu-22"], n: [1], include: [{ os: "ubuntu-24" }, { n: 2 }] });
});

test("the label may be a member of a value, and one Runtime needs no choice", () => {
  const matrix = { target: [{ os: "ubuntu" }, { os: "ubuntu" }] };
  expect(placeOf("${{ matrix.target.os }}", matrix, cluster)).toEqual({ runsOn: "ubuntu", runtimes: ["ubuntu"] });
});
