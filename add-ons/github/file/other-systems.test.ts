import { expect, test } from "vitest";
import type { GithubSettings } from "#api/kinds/github.ts";
import type { GithubJob } from "./model.ts";
import { knownPlacements } from "./placements.ts";

const adviceFor = (job: GithubJob, settings: GithubSettings = {}) =>
  knownPlacements(job, "jobs.a", settings).warnings.map(({ advice }) => advice);

const job = {
  "runs-on": "${{ matrix.os }}",
  strategy: { matrix: { node: [22], os: ["ubuntu-latest", "macos-14", "ubuntu-22.04"] } },
};
const nested = {
  "runs-on": "${{ matrix.On.os }}",
  strategy: { matrix: { On: [{ os: "windows-2022" }, { os: "my linux" }] } },
};

test.each<[string, GithubJob]>([
  ["add --matrix os:ubuntu-latest --matrix os:ubuntu-22.04.", job],
  ["add --matrix 'On.os:my linux'.", nested],
  ["select the other jobs with --job.", { "runs-on": "macos-14" }],
])("a job for another system on a cluster gets the advice to %s", (advice, written) => {
  expect(adviceFor(written)).toEqual([expect.stringContaining(advice)]);
});

test.each<GithubSettings>([{ matrix: { os: ["ubuntu-latest"] } }, { platforms: { "macos-14": "bash" } }])(
  "the flags %j remove the warning",
  (settings) => {
    expect(adviceFor(job, settings)).toEqual([]);
  },
);
