import { sleep } from "#system/ports.ts";
import type { AgentDeps, Pools } from "../../deps.ts";
import type { Installations } from "../cache.ts";
import { InstallationKeys } from "./keys.ts";
import { type Epoch, isPurged } from "./names.ts";
import { RuntimeEpoch } from "./runtime-epoch.ts";
import { StoredInstallations } from "./stored-installations.ts";
import type { SharingDeps } from "./types.ts";

const purgeRetryMs = 30_000;

/** Creates the parts of an agent that share installations with other Pods. They do nothing until their first use. */
export function shareInstallations(
  deps: SharingDeps & Pick<AgentDeps, "installationStore">,
  installations: Installations,
  shutdownSignal: AbortSignal,
): Pick<Pools, "installationKeys" | "storedInstallations"> {
  const { installationStore: store, clock, logger } = deps;
  const stored = store?.budgetBytes ? new StoredInstallations(deps, store, shutdownSignal) : undefined;
  let latest: Epoch | undefined;

  /** Running programs keep their files, so it continues until they have ended. */
  async function removePurged(epoch: Epoch): Promise<void> {
    latest = epoch;
    stored?.sweepSoon();
    const isSelected = (key: string) => latest === epoch && isPurged(key, epoch);
    while (!shutdownSignal.aborted && !(await installations.evictAll(isSelected))) {
      await sleep(clock, purgeRetryMs, shutdownSignal);
    }
  }

  const epoch = new RuntimeEpoch(deps, shutdownSignal, (next) => {
    removePurged(next).catch((error: unknown) => logger.warn("could not remove the purged installations", { error }));
  });
  return { installationKeys: new InstallationKeys(deps, epoch, stored), storedInstallations: stored };
}
