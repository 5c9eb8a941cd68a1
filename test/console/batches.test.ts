import { expect, test } from "vitest";
import { connect } from "#sdk/index.ts";
import { ConsoleWorld } from "./world.ts";

test("the page of a Batch shows its progress and its failed items", async () => {
  await using cleanup = new AsyncDisposableStack();
  const world = cleanup.adopt(await ConsoleWorld.start(), (started) => started.stop());
  const sdk = cleanup.use(await connect({ kubeconfig: world.cluster.cluster.kubeconfig }));
  const script = '[ "$1" = fine ] || { echo "cannot read $1" >&2; exit 3; }';
  await sdk.submitBatch(["fine", "<b>bold</b>", "fine"], { script }, { name: "check" });
  const page = await world.open("/ns/default/batches");
  await page.getByRole("link", { name: "check" }).click();
  await page.getByText("3 of 3").waitFor();
  const failed = page.getByRole("region", { name: "Failed items" });
  await failed.getByText('Item 1 "<b>bold</b>": exit code 3').click();
  await failed.getByText("cannot read <b>bold</b>").waitFor();
  expect(world.complaints).toEqual([]);
});
