/** Reads what agents report in the Leases of their Pods. */

import { annotations } from "#api/labels.ts";
import type { ConfinementReport } from "#api/runtimes/confinement.ts";
import { parseSpace } from "#api/workspaces/disk-space.ts";
import { type DiskReport, maxEvictions } from "#api/workspaces/eviction.ts";
import type { Lease } from "#kube/builtin.ts";
import { tryOrUndefined } from "#util/fallback.ts";

function reportIn(lease: Lease | undefined, podUid: string, annotation: string): Record<string, unknown> {
  const json = lease?.metadata.annotations?.[annotation];
  if (json === undefined || lease?.spec?.holderIdentity !== podUid) return {};
  return tryOrUndefined<Record<string, unknown> | null>(() => JSON.parse(json)) ?? {};
}

export function confinementReportOf(lease: Lease | undefined, podUid: string): ConfinementReport | undefined {
  const { abi, problem } = reportIn(lease, podUid, annotations.confinementReport);
  return typeof abi === "number" && typeof problem === "string" ? { abi, problem } : undefined;
}

export function diskReportOf(lease: Lease | undefined, podUid: string): DiskReport {
  const { pressure, evict, space } = reportIn(lease, podUid, annotations.diskReport);
  const uids: unknown[] = Array.isArray(evict) ? evict.slice(0, maxEvictions) : [];
  return {
    pressure: pressure === true,
    evict: uids.filter((uid) => typeof uid === "string"),
    ...(typeof space === "string" && parseSpace(space) && { space }),
  };
}
