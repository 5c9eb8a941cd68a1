import type { Batch } from "#api/kinds/batch.ts";
import { ObjectList } from "../parts/object-list.tsx";
import { Phase } from "../parts/phase.tsx";
import type { Column } from "../parts/table.tsx";
import { Ago } from "../parts/time.tsx";
import { nameAndWaitColumn } from "../parts/wait-line.tsx";

export const phaseOf = ({ status }: Batch): string => status?.phase ?? "Pending";

export const count = (number = 0): string => number.toLocaleString("en-US");

export function BatchProgress({ of: { status } }: { readonly of: Batch }) {
  const { succeeded = 0, failed = 0, completions = 0 } = status ?? {};
  const share = (items: number) => ({ width: `${(100 * items) / Math.max(1, completions)}%` });
  return (
    <span>
      <span
        class="progress"
        role="progressbar"
        aria-label="Finished items"
        aria-valuenow={succeeded + failed}
        aria-valuemax={completions}
        aria-valuetext={`${count(succeeded)} succeeded and ${count(failed)} failed of ${count(completions)}`}
      >
        <span class="good" style={share(succeeded)} />
        {failed > 0 && <span class="bad" style={share(failed)} />}
      </span>{" "}
      {count(succeeded + failed)} of {count(completions)}
    </span>
  );
}

const columns: readonly Column<Batch>[] = [
  nameAndWaitColumn("batches", "Running"),
  { title: "Phase", cell: (batch) => <Phase phase={phaseOf(batch)} /> },
  { title: "Progress", wide: true, cell: (batch) => <BatchProgress of={batch} /> },
  { title: "Failed", cell: ({ status }) => count(status?.failed) },
  { title: "Runtime", wide: true, cell: ({ spec }) => spec.runtime },
  { title: "Created", wide: true, cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
];

export function Batches({ namespace }: { readonly namespace?: string }) {
  return (
    <ObjectList<Batch>
      resource="batches"
      namespace={namespace}
      columns={columns}
      phases={["Pending", "Running", "Suspended", "Stopping", "Succeeded", "Failed", "Cancelled"]}
      phaseOf={phaseOf}
      wordsOf={({ spec, status }) => [spec.runtime, status?.reason]}
      empty={
        <>
          No Batches found. To start one, run <code>seq 1 100 | krt map -- echo</code>.
        </>
      }
    />
  );
}
