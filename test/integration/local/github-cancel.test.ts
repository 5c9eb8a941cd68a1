import { rm } from "node:fs/promises";
import { expect, onTestFinished, test } from "vitest";
import { writeFiles } from "#add-ons/github/runner/testing/job.ts";
import { krt, workDirectory } from "../support/krt.ts";

// The cleanup takes longer than a cancelled Run may live.
const action = `
inputs: { token: {} }
runs:
  using: composite
  steps:
    - { shell: bash, run: 'touch "$MARK"; sleep 600' }
    - { shell: bash, run: echo ran=plain }
    - { shell: bash, if: always(), env: { TOKEN: "\${{ inputs.token }}" }, run: 'sleep 3; echo "ran=unlock\${#TOKEN}"' }
    - { shell: bash, if: cancelled(), name: notify, run: exit 1 }`;

const workflow = `
on: push
jobs:
  work:
    runs-on: ubuntu-latest
    strategy: { matrix: { fails: [true, false] } }
    steps:
      - { if: matrix.fails, run: 'until [ -e "$MARK" ]; do sleep 0.1; done; exit 1' }
      - uses: actions/checkout@v4
      - { uses: ./locked, with: { token: "\${{ secrets.TOKEN }}" } }
      - { if: always() && env.UNSET, run: echo ran=never }
      - { if: cancelled(), run: echo ran=job }`;

test("a cancelled composite action cleans up with its secrets, before the cleanup steps of its job", async () => {
  const HOME = await workDirectory();
  onTestFinished(() => rm(HOME, { recursive: true, force: true }));
  const cwd = `${HOME}/project`;
  writeFiles(cwd, { "ci.yml": workflow, "locked/action.yml": action });
  const flags = ["--follow", "--env", `MARK=${HOME}/mark`, "--secret", "TOKEN"];
  const { out, err } = await krt(["local", "run", "ci.yml", ...flags], { cwd, env: { HOME, TOKEN: "abcdefgh" } });
  expect(out.match(/(?<=\| ran=)\w+/g), out + err).toEqual(["unlock8", "job"]);
  expect(out + err).toMatch(/Warnings:.*The cleanup step "notify"/s);
}, 180_000);
