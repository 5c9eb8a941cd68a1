import type { JobStatus } from "#api/kinds/workflow-run.ts";
import type { ItemErrors } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import { type Fetched, useFetched } from "../live/fetched.ts";

export const itemCount = (count: number): string =>
  `${count.toLocaleString("en-US")} ${count === 1 ? "item" : "items"}`;

export type ItemErrorsOf = (job: JobStatus) => Fetched<ItemErrors> | undefined;

/** The number of batch jobs whose errors are read without the user opening them. */
const maxJobsRead = 20;

/** Reads the errors of the batch jobs that have ended with failed items. The result for any other job is undefined. */
export function useItemErrors(namespace: string, jobs: readonly JobStatus[]): ItemErrorsOf {
  const pathOf = ({ batchName, outputs, attempt = 1 }: JobStatus) =>
    batchName && Number(outputs?.failed) > 0 ? `${pathTo("item-errors", namespace, batchName)}?version=${attempt}` : "";
  const fetched = useFetched<ItemErrors>(jobs.map(pathOf).filter(Boolean).slice(0, maxJobsRead));
  return (job) => fetched.get(pathOf(job));
}

interface Props {
  readonly namespace: string;
  readonly batch: string;
  readonly errors: Fetched<ItemErrors>;
  /** The number of failed items, which can have grown since the errors were read. */
  readonly failed: number;
}

/** The errors of a Batch's failed items, with one entry for each cause. */
export function FailedItems({ namespace, batch, errors: { value, error }, failed }: Props) {
  const others = value?.groups.reduce((rest, { count }) => rest - count, failed) ?? 0;
  const hasFiles = value?.groups.some(({ examples }) => examples.some(({ files }) => files !== undefined));
  return (
    <section class="item-errors" aria-label="Failed items">
      <h2>Failed items</h2>
      {error !== undefined && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
      {value?.groups.map(({ message, count, examples }) => (
        <details key={examples[0]?.index} class="card" open={value.groups.length === 1}>
          <summary>
            <strong>{itemCount(count)}</strong> <code>{message}</code>
          </summary>
          {examples.map(({ index, item, message: exampleMessage, stderr, stdout = "" }) => (
            <div key={index}>
              <span class="dim">Item {index}:</span> <code>{item}</code>
              <pre>{stderr.trim() === "" ? exampleMessage : stderr}</pre>
              {stdout.trim() !== "" && (
                <>
                  <span class="dim">Standard output:</span>
                  <pre>{stdout}</pre>
                </>
              )}
            </div>
          ))}
        </details>
      ))}
      <p class="dim">
        {others > 0 && `These groups do not include ${itemCount(others)}. `}
        To see every failed item, run <code>{`krt batch results ${batch} --failed -n ${namespace}`}</code>.
        {hasFiles && " To fetch their files, add --output-dir."}
      </p>
    </section>
  );
}
