/** Confinement keeps the Runs of a shared Pod away from each other's files and processes. */
import type { RuntimeSpec } from "../kinds/runtime.ts";

/** The values of a Runtime's `spec.confinement` that turn it on. */
export const confinementModes = ["BestEffort", "Required"] as const;
export type ConfinementMode = (typeof confinementModes)[number];

/** The first version of Landlock's ABI that provides each protection. ABI 1 would break programs that move files. */
export const landlockAbis = { files: 2, truncation: 3, signals: 6 } as const;

/** What is in force in one Pod. */
export interface ConfinementReport {
  /** The version of Landlock's ABI, or 0 if Runs are not confined. */
  readonly abi: number;
  /** Why Runs are not confined. Otherwise empty. */
  readonly problem: string;
}

export const confinementOf = (spec: Pick<RuntimeSpec, "confinement">): ConfinementMode | "Disabled" =>
  spec.confinement ?? "BestEffort";
