import { expect, test } from "vitest";
import { handingOn } from "./called.ts";

const called = new Map([["deploy", { inputs: { env: {}, github_sha: {}, vars_region: { default: "eu" } }, jobs: {} }]]);

test("a caller declares and hands on the github and vars of what it calls, and no input of that one's own", () => {
  expect(handingOn({ jobs: { ship: { uses: "deploy" } } }, called)).toEqual({
    inputs: { github_sha: {}, vars_region: { default: "eu" } },
    jobs: {
      ship: {
        uses: "deploy",
        with: { github_sha: "${{ inputs.github_sha }}", vars_region: "${{ inputs.vars_region }}" },
      },
    },
  });
});

test("what a caller gives or declares itself stays", () => {
  const ship = { uses: "deploy", with: { github_sha: "given" } };
  expect(handingOn({ inputs: { vars_region: { default: "us" } }, jobs: { ship } }, called)).toEqual({
    inputs: { vars_region: { default: "us" } },
    jobs: { ship: { ...ship, with: { github_sha: "given", vars_region: "${{ inputs.vars_region }}" } } },
  });
});
