/**
 * The protocol for `bindingMode: WaitForFirstRun`. The scheduler nominates a Pod in the status of the workspace's first
 * Run, the controller binds the workspace to that Pod, and the scheduler then assigns the Run. Only the scheduler
 * counts capacity, so two processes cannot book the same slot.
 */
import type { PersistentWorkspace } from "../kinds/persistent-workspace.ts";

/** Whether the workspace is unbound, and gets the Pod that the scheduler chooses for its first Run. */
export const awaitsFirstRun = ({ metadata, spec, status }: PersistentWorkspace): boolean =>
  spec.bindingMode === "WaitForFirstRun" &&
  (status?.phase ?? "Pending") === "Pending" &&
  metadata.deletionTimestamp === undefined;
