/** Runs first, so that all other tests find the platform installed. */

import { expect, test } from "vitest";
import { installPlatform, platformNamespace, release } from "#test/cluster/platform.ts";
import { kubectl } from "#test/cluster/support.ts";
import { removeLeftovers } from "./leftovers.ts";

test("Helm installs the chart, and every component works", { timeout: 400_000 }, async () => {
  await removeLeftovers();
  await installPlatform();
  for (const component of ["scheduler", "controller", "webhook"]) {
    const deployment = `deployment/${release}-${component}`;
    const output = await kubectl(["rollout", "status", deployment, "-n", platformNamespace, "--timeout=60s"]);
    expect(output).toContain("successfully rolled out");
  }
});
