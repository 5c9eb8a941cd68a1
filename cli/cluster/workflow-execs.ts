import { unknownUser } from "#api/identity.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations, labels } from "#api/labels.ts";
import { runs } from "#api/resources.ts";
import { printable } from "#sdk/text.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import { errorMessage } from "#util/error-message.ts";
import { clip } from "#util/text.ts";
import { table } from "../output/describe.ts";
import type { ClusterContext } from "./context.ts";

const maxCommandLength = 80;

/** Lists the commands that `krt workflow exec` ran in a run and in the Workflows that it calls. They can change approved files. */
export async function readExecLines(run: WorkflowRun, cluster: ClusterContext): Promise<string[]> {
  const found = await cluster.client
    .of(runs)
    .list({ namespace: cluster.namespace, labelSelector: labels.exec })
    .catch(errorMessage);
  if (typeof found === "string") return [printable(`could not list the Runs: ${found}`)];
  if (found.items.length === 0) return [];

  const family = [run, ...(await readUsedRuns(run, cluster)).values()];
  const rows = found.items.flatMap(({ metadata, spec }) => {
    const owner = family.find((each) => each.metadata.uid === metadata.labels?.[labels.exec]);
    if (owner === undefined) return [];
    const job = metadata.annotations?.[annotations.execJob] ?? "";
    const cells = [
      metadata.creationTimestamp ?? "",
      owner === run ? job : `${owner.metadata.name}/${job}`,
      metadata.annotations?.[annotations.submitter] || unknownUser,
      metadata.name,
      clip((spec.mode?.task?.args ?? []).join(" ").replace(/\s+/g, " "), maxCommandLength),
    ];
    return [cells.map(printable)];
  });
  return table(["TIME", "JOB", "USER", "RUN", "COMMAND"], rows.sort());
}
