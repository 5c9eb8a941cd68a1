import { expect, onTestFinished, test } from "vitest";
import { runs, runtimes } from "#api/resources.ts";
import { systemRandom as random } from "#system/adapters.ts";
import { ControlPlane } from "#test/integration/support/control-plane.ts";
import { apiServerSessions } from "./api-server-route.ts";
import { sessionRun } from "./open.ts";

test("a session leaves no Run behind if its Runtime is missing, even if the previous session used that Runtime", async () => {
  const plane = new ControlPlane();
  onTestFinished(() => plane.stop());
  const { client, clock } = plane;
  const metadata = { name: "bash", namespace: "default" };
  const route = apiServerSessions({ client, clock, random, namespace: "default" });
  const create = (name: string) => route.create(sessionRun({ name, runtime: "bash" }), undefined);
  await expect(create("early")).rejects.toMatchObject({ code: 404 });
  const template = { spec: { containers: [{ name: "runtime", image: "bash" }] } };
  await client.of(runtimes).create({ metadata, spec: { template } });
  await create("first");
  await create("second");
  await client.of(runtimes).delete(metadata);
  await expect(create("late")).rejects.toMatchObject({ code: 404 });
  const { items } = await client.of(runs).list({ namespace: "default" });
  expect(items.map((run) => run.metadata.name)).toEqual(["first", "second"]);
});
