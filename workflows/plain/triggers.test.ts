import { expect, test } from "vitest";
import { WorkflowSpec } from "#api/kinds/workflow.ts";
import { On } from "./triggers.ts";

test("the description of on lists every key, because kubectl explain cannot show them", () => {
  const { schedule, webhook } = On.properties;
  for (const key of Object.keys({ ...On.properties, ...schedule.items.properties, ...webhook.properties }))
    expect(WorkflowSpec.properties.on.description).toContain(`\`${key}\``);
});
