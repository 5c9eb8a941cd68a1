import type { Run } from "#api/kinds/run.ts";
import { annotations, labels } from "#api/labels.ts";
import { requestsOf } from "#api/runs/spec.ts";
import { capacityOfPod } from "#api/runtimes/pod-capacity.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Pod } from "#kube/builtin.ts";
import { startProblemOf } from "#kube/pod-start.ts";
import type { Objects } from "../live/objects.ts";
import { objectPath, runPath } from "../model/paths.ts";
import { Meter } from "./meter.tsx";
import { PhaseIcon } from "./phase.tsx";
import { type Column, Table } from "./table.tsx";
import { Ago, Duration } from "./time.tsx";

const slotsOfRun = ({ spec }: Run): number => requestsOf(spec)?.runs ?? 1;

/** The Pods of a Runtime, each with its unfinished Runs or with the reason why it cannot start. */
export function RuntimePods({ pods, runs }: { readonly pods: Objects<Pod>; readonly runs: readonly Run[] }) {
  const byPod = Map.groupBy(runs, ({ status }) => status?.assignedPodUID);
  const runsOn = ({ metadata }: Pod) => byPod.get(metadata.uid) ?? [];
  const usedSlots = (pod: Pod) => runsOn(pod).reduce((sum, run) => sum + slotsOfRun(run), 0);
  const columns: readonly Column<Pod>[] = [
    { title: "Pod and its Runs", main: true, cell: (pod) => <PodAndRuns pod={pod} runs={runsOn(pod)} /> },
    { title: "State", cell: stateOf },
    { title: "Slots", cell: (pod) => <Meter value={usedSlots(pod)} of={capacityOfPod(pod).runs ?? 0} /> },
    { title: "Node", wide: true, cell: ({ spec }) => spec.nodeName },
    { title: "Started", wide: true, cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
  ];
  const rows = [...pods.objects.values()];
  return <Table columns={columns} rows={rows} wraps empty={pods.synced ? "This Runtime has no Pods." : "Loading…"} />;
}

function PodAndRuns({ pod, runs }: { readonly pod: Pod; readonly runs: readonly Run[] }) {
  const problem = startProblemOf(pod) ?? pod.status?.message;
  return (
    <>
      {pod.metadata.name}
      {problem !== undefined && <span class="waits stuck">{problem}</span>}
      {runs.length > 0 && (
        <ul class="pod-runs">
          {runs.map((run) => (
            <RunOnPod key={run.metadata.uid} run={run} />
          ))}
        </ul>
      )}
    </>
  );
}

function RunOnPod({ run }: { readonly run: Run }) {
  const { namespace = "", name, labels: runLabels = {} } = run.metadata;
  const owner = runLabels[labels.workflowRun];
  return (
    <li>
      <PhaseIcon phase={run.status?.phase ?? "Pending"} /> <a href={objectPath("runs", namespace, name)}>{name}</a>{" "}
      <small>
        {owner !== undefined && (
          <>
            of <a href={runPath(namespace, owner, runLabels[labels.job])}>{owner}</a>
            {" · "}
          </>
        )}
        {slotsOfRun(run) !== 1 && `${slotsOfRun(run)} slots · `}
        <Duration of={run.status} />
      </small>
    </li>
  );
}

function stateOf({ metadata, status }: Pod): string {
  if (metadata.deletionTimestamp !== undefined) return "Terminating";
  if (metadata.annotations?.[annotations.draining] !== undefined) return "Draining";
  if (findCondition(status?.conditions, "Ready")?.status === "True") return "Ready";
  return status?.phase === "Running" ? "Not ready" : (status?.phase ?? "Pending");
}
