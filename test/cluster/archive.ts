import { expect, vi } from "vitest";
import { archiveLease, identityAnnotations, identityRecordOf } from "#api/archive-identity.ts";
import { leases } from "#kube/builtin.ts";
import { orNothing } from "#kube/or-nothing.ts";
import { installPlatform, platformNamespace } from "./platform.ts";
import { adminClient } from "./support.ts";

/** Restores the shared installation, and confirms that its archive was removed on purpose. */
export async function turnOffArchive(): Promise<void> {
  await installPlatform();
  const api = adminClient().of(leases);
  const ref = archiveLease({ namespace: platformNamespace });
  const revision = async () => identityRecordOf(await orNothing(api.get(ref))).revision;
  if ((await revision()) === 0) return;
  await api.patch(ref, { metadata: { annotations: { [identityAnnotations.accept]: "none" } } });
  // `expect.poll` does not work in `afterAll`.
  await vi.waitFor(async () => expect(await revision()).toBe(0), { timeout: 120_000, interval: 500 });
}
