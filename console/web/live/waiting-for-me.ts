import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Permissions } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import type { WaitingGate } from "../model/list-filters.ts";
import { useApprovals } from "./approvals.ts";
import { useFetched } from "./fetched.ts";

type GatesByRun = ReadonlyMap<string | undefined, readonly WaitingGate[]>;

export interface WaitingForMe {
  /** The runs that the user may resume, or that have a gate that the user may approve. */
  readonly runs: ReadonlySet<WorkflowRun>;
  /** The gates that the user may approve, by the UID of a run. */
  readonly gates: GatesByRun;
  readonly isLoading: boolean;
}

const permissionsPath = ({ metadata }: WorkflowRun): string => pathTo("rights", metadata.namespace ?? "");

/** Finds the runs and gates on which the user can act. A failed check never hides a gate. */
export function useWaitingForMe(runs: readonly WorkflowRun[], allGates: GatesByRun): WaitingForMe {
  const gatesOf = ({ metadata }: WorkflowRun) => allGates.get(metadata.uid) ?? [];
  const isSuspended = ({ status }: WorkflowRun) => status?.phase === "Suspended";
  const waiting = runs.filter((run) => gatesOf(run).length > 0 || isSuspended(run));
  const permissions = useFetched<Permissions>([...new Set(waiting.map(permissionsPath))]);
  const permitted = waiting.filter((run) => permissions.get(permissionsPath(run))?.value?.act !== false);
  const candidates = permitted.flatMap(gatesOf);
  const approvalOf = useApprovals(candidates);
  const mayApprove = (gate: WaitingGate) => !approvalOf(gate).isLoading && approvalOf(gate).denial === undefined;
  return {
    runs: new Set(permitted.filter((run) => isSuspended(run) || gatesOf(run).some(mayApprove))),
    gates: new Map(permitted.map((run) => [run.metadata.uid, gatesOf(run).filter(mayApprove)])),
    isLoading: candidates.some((gate) => approvalOf(gate).isLoading),
  };
}
