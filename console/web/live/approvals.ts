import type { GateApproval } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import type { WaitingGate } from "../model/list-filters.ts";
import { withQuery } from "../model/paths.ts";
import { useFetched } from "./fetched.ts";

type GateId = Pick<WaitingGate, "run" | "job" | "step">;

/** A gate without approvers has none of these fields. */
export interface Approval extends Partial<Pick<GateApproval, "approvers" | "denial">> {
  readonly isLoading?: true;
}

/**
 * Fetches who may approve the given gates. If a request fails, its gates have no denial, and the controller decides.
 */
export function useApprovals(gates: readonly GateId[]): (gate: GateId) => Approval {
  const fetched = useFetched<GateApproval[]>(gates.flatMap((gate) => approvalsPath(gate) ?? []));
  return (gate) => {
    const path = approvalsPath(gate);
    if (path === undefined) return {};
    if (!fetched.has(path)) return { isLoading: true };
    return fetched.get(path)?.value?.find(({ job, step }) => job === gate.job && step === gate.step) ?? {};
  };
}

function approvalsPath({ run, job, step }: GateId): string | undefined {
  const { namespace = "", name } = run.metadata;
  const status = run.status?.jobs?.[job]?.steps?.find((one) => one.name === step);
  if (!status?.gate?.restricted) return undefined;
  // An earlier response does not include a gate that started waiting later.
  return withQuery(pathTo("approvals", namespace, name), { since: status.startTime });
}
