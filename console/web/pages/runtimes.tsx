import type { Runtime } from "#api/kinds/runtime.ts";
import { capacityOf, desiredReplicasOf } from "#api/runtimes/spec.ts";
import { Meter } from "../parts/meter.tsx";
import { nameColumn, ObjectList } from "../parts/object-list.tsx";
import type { Column } from "../parts/table.tsx";
import { Ago } from "../parts/time.tsx";

/** Returns the number of Runs that all ready Pods can execute at a time. */
export const slotsOf = ({ spec, status }: Runtime) => (capacityOf(spec)?.runs ?? 0) * (status?.readyReplicas ?? 0);

export const usedSlotsOf = ({ status }: Runtime) => status?.usedSlots ?? 0;

const columns: readonly Column<Runtime>[] = [
  nameColumn("runtimes"),
  { title: "Pods ready", cell: (runtime) => `${runtime.status?.readyReplicas ?? 0} of ${desiredReplicasOf(runtime)}` },
  {
    title: "Slots in use",
    cell: (runtime) => <Meter value={usedSlotsOf(runtime)} of={slotsOf(runtime)} />,
  },
  { title: "Waiting Runs", wide: true, cell: ({ status }) => status?.waitingRuns ?? 0 },
  { title: "Created", wide: true, cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
];

export function Runtimes({ namespace }: { readonly namespace?: string }) {
  return (
    <ObjectList<Runtime>
      resource="runtimes"
      namespace={namespace}
      columns={columns}
      wordsOf={() => []}
      empty={
        <>
          No Runtimes found, so nothing can run. Install the <code>kruntimes-runtimes</code> Helm chart to create some.
        </>
      }
    />
  );
}
