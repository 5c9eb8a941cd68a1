import { expect, test } from "vitest";
import { agentVersions } from "#api/agent-version.ts";
import { annotations } from "#api/labels.ts";
import { isUpToDate } from "./up-to-date.ts";

test("a new workspace avoids a Pod that could never start a step with limits", () => {
  const spec = { containers: [{ name: "runtime", image: "bash" }] };
  const isUsable = (version: number) =>
    isUpToDate(
      { metadata: { annotations: { [annotations.agentVersion]: `${version}` } }, spec },
      { template: { spec } },
    );
  expect([agentVersions.limits - 1, agentVersions.current].map(isUsable)).toEqual([false, true]);
});
