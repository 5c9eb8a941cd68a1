import type { SimulationOptions } from "./simulate.ts";

/** A new installation saves workspaces and scales its pools. Every fifth seed has the defaults of an older release. */
export function settingsOf(seed: number): Required<Pick<SimulationOptions, "saving" | "autoscaling">> {
  const isNewInstallation = seed % 5 !== 0;
  return { saving: isNewInstallation, autoscaling: isNewInstallation };
}
