import { expect, test } from "vitest";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import { maxNamedSandboxes, NamedSandboxes } from "./named-sandboxes.ts";
import { Sandbox } from "./sandbox.ts";

test("at the limit a new name is rejected, and no existing sandbox is closed for it", async () => {
  const open = () => Promise.reject(new Error("opening"));
  const named = new NamedSandboxes(() => new Sandbox({ open, resume: open }), new VirtualClock());
  const use = (name: string) => named.get(name).use(async () => {});
  for (let n = 0; n < maxNamedSandboxes; n++) await expect(use(`s${n}`)).rejects.toThrow("opening");
  await expect(use("extra")).rejects.toThrow("the limit of 32 named sandboxes");
  await expect(use("s0")).rejects.toThrow("opening");
  await named.close("s0");
  await expect(use("extra")).rejects.toThrow("opening");
});
