/** The numbers, the token and the contexts of a GitHub workflow, with the real step runner. */
import { execFileSync } from "node:child_process";
import { rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { krt, workDirectory } from "../support/krt.ts";

const token = "made-up-token";
const workflow = `on: push
jobs:
  a:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - id: files
        run: |
          echo "id= $(( \${{ github.run_id }} - GITHUB_RUN_ID + \${{ github.run_number }} ))"
          echo "checkout= $(git config --get-regexp extraheader | sed 's/.* //' | base64 -d | wc -c)"
          echo "script= [$(env | grep -c made-up)]"
          echo "variables= [$GITHUB_SECRET_SOURCE] \${{ github.secret_source }}"
          echo "word=written" >> \${{ github.output }}
          mkdir probe
          printf 'inputs: {key: {default: "%s{{ github.token }}"}}\\nruns: {using: node24, main: main.js, post: main.js}' '$' > probe/action.yml
          echo 'const key = process.env.INPUT_KEY; console.log("action=", key, key.length)' > probe/main.js
      - uses: ./probe
      - run: echo "contexts= \${{ steps.files.outputs.word }} \${{ job.workflow_ref }}"
`;

let printed = "";

beforeAll(async () => {
  const HOME = await workDirectory();
  const cwd = join(HOME, "project");
  execFileSync("git", ["init", "-q", "-b", "main", cwd]);
  await writeFile(join(cwd, "ci.yml"), workflow);
  execFileSync("bash", ["-ec", "git add .; git -c user.name=A -c user.email=a@example.com commit -qm first"], { cwd });
  const args = ["local", "run", "--follow", "ci.yml", "--secret", "GITHUB_TOKEN"];
  const { out, err } = await krt(args, { cwd, env: { HOME, GITHUB_TOKEN: token } });
  printed = out + err;
  return () => rm(HOME, { recursive: true, force: true });
}, 180_000);

test.each([
  ["the run ID and the run number are numbers", "id", ["1"]],
  ["checkout uses the token by default", "checkout", [`${`x-access-token:${token}`.length}`]],
  ["a script that does not name the token does not get it", "script", ["[0]"]],
  ["an input that defaults to the token has it in the main and post scripts", "action", ["*** 13", "*** 13"]],
  ["only the members that GitHub exports are variables", "variables", ["[] Actions"]],
  [
    "the contexts name the output file and the workflow file",
    "contexts",
    ["written local/project/ci.yml@refs/heads/main"],
  ],
])("%s", (_, name, values) => {
  const found = [...printed.matchAll(new RegExp(`\\| ${name}= (.*)`, "g"))].map(([, value]) => value);
  expect(found, printed).toEqual(values);
});

test("the token is not in the output", () => {
  expect(printed).not.toContain(token);
});
