import { useRef } from "preact/hooks";
import { useLocation } from "preact-iso";
import { isFromArchive } from "#api/archive/api.ts";
import { isBatchDone } from "#api/batches/children.ts";
import { timelineOf } from "#api/history/timeline.ts";
import type { Batch } from "#api/kinds/batch.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { labels } from "#api/labels.ts";
import { jobIdFinder } from "#api/workflows/moved-instances.ts";
import type { BatchPermissions, ItemErrors } from "#console/protocol.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { type Fetched, useFetched } from "../live/fetched.ts";
import { useObject } from "../live/objects.ts";
import { usePermissions } from "../live/permissions.ts";
import { objectPath, runPath } from "../model/paths.ts";
import { onlyFailedItems, parentOf, rerunVerb } from "../model/verbs.ts";
import { Actions } from "../parts/actions.tsx";
import { type ConfirmedAction, ConfirmedActions } from "../parts/confirmed-actions.tsx";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { FailedItems } from "../parts/item-errors.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { Phase } from "../parts/phase.tsx";
import { StatusReason } from "../parts/status-reason.tsx";
import { Ago } from "../parts/time.tsx";
import { BatchProgress, count, phaseOf } from "./batches.tsx";

/** The live page of one Batch. */
export function BatchPage({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  return (
    <ObjectPage<Batch> resource="batches" namespace={namespace} name={name}>
      {(batch) => {
        const { metadata, spec, status } = batch;
        const owner = parentOf(batch);
        const job = metadata.labels?.[labels.job] ?? "";
        const isFailed = isBatchDone(batch) && phaseOf(batch) !== "Succeeded";
        return (
          <>
            <header class="head">
              <h1>{name}</h1>
              {owner !== undefined && isFailed ? (
                <RetryJob of={batch} owner={owner} />
              ) : (
                !isFromArchive(batch) && <BatchActions of={batch} />
              )}
            </header>
            <p class="facts">
              <Phase phase={phaseOf(batch)} />
              <BatchProgress of={batch} />
              <span>{count(status?.succeeded)} succeeded</span>
              <span>{count(status?.failed)} failed</span>
              {(status?.attempt ?? 1) > 1 && <span>attempt {status?.attempt}</span>}
              <span>
                Runtime <a href={objectPath("runtimes", namespace, spec.runtime)}>{spec.runtime}</a>
              </span>
              {owner !== undefined && (
                <span>
                  job <a href={runPath(namespace, owner, job)}>{`${owner} › ${job}`}</a>
                </span>
              )}
              <span>
                created <Ago time={metadata.creationTimestamp} />
              </span>
            </p>
            <StatusReason
              of={status}
              subject={{ ...batch, kind: "Batch" }}
              omitAdvice={/FailedIndexes/.test(status?.reason ?? "")}
            />
            {Boolean(status?.failed) && <BatchErrors key={`${metadata.uid} ${status?.attempt}`} of={batch} />}
            <DetailTabs
              resource="batches"
              namespace={namespace}
              name={name}
              version={metadata.resourceVersion}
              statecharts={[["Batch", { chart: "batch", state: phaseOf(batch), timeline: timelineOf("Batch", batch) }]]}
              commands={["results", "suspend", "cancel", ...(owner === undefined ? ["retry"] : [])].map(
                (verb) => `krt batch ${verb} ${name} -n ${namespace}`,
              )}
            />
          </>
        );
      }}
    </ObjectPage>
  );
}

function BatchActions({ of: batch }: { readonly of: Batch }) {
  const { namespace = "", name } = batch.metadata;
  const permissionsPath = pathTo("rights", namespace, "batches", name);
  if (!useFetched<BatchPermissions>([permissionsPath]).get(permissionsPath)?.value?.change) return null;

  const owner = parentOf(batch);
  const consequence = owner === undefined ? "" : ` This Batch is a job of ${owner}, so this attempt of the job fails.`;
  const cancel: ConfirmedAction = {
    label: "Cancel Batch",
    description: `Running items are killed, and no more items start. The recorded results are kept.${consequence}`,
    isDestructive: true,
    perform: () => apiRequest("POST", pathTo("batches", namespace, name, "cancel")),
  };
  const retry: ConfirmedAction = {
    label: "Retry",
    description: "The items that failed or did not finish run again. The results of the other items are kept.",
    perform: () => apiRequest("POST", pathTo("batches", namespace, name, "retry")),
  };
  const isDone = isBatchDone(batch);
  const applies = isDone ? phaseOf(batch) !== "Succeeded" : !batch.spec.cancel;
  return <ConfirmedActions actions={applies ? [isDone ? retry : cancel] : []} subject={name} />;
}

/** A workflow would not notice another attempt of its Batch, so the Retry goes to the WorkflowRun. */
function RetryJob({ of: batch, owner }: { readonly of: Batch; readonly owner: string }) {
  const { namespace = "", name } = batch.metadata;
  const { route } = useLocation();
  const { act } = usePermissions(namespace);
  const { object: run, isMissing } = useObject<WorkflowRun>({ resource: "workflowruns", namespace, name: owner });
  if (!act || (run === undefined && !isMissing)) return null;

  const job = jobIdFinder(run?.status?.jobs)(batch);
  const isReplaced = run !== undefined && run.status?.jobs?.[job]?.batchName !== name;
  const rerun = run && !isReplaced ? rerunVerb(run, { id: job, path: job }) : undefined;
  const verbs = rerun ? [{ ...onlyFailedItems(rerun), label: "Retry" }] : [];
  const showJob = () => route(runPath(namespace, owner, job));
  const advice = isReplaced
    ? "A later attempt of the job has replaced this Batch."
    : "To retry this Batch, retry its workflow run after the run has ended.";
  // The dialog stays mounted, because the run can change before the result of the action arrives.
  return (
    <div class="actions">
      {rerun === undefined && <span class="dim">{advice}</span>}
      {run && <Actions run={run} verbs={verbs} subject={`${owner} › ${job}`} onDone={showJob} />}
    </div>
  );
}

function BatchErrors({ of: batch }: { readonly of: Batch }) {
  const { namespace = "", name } = batch.metadata;
  const { failed = 0, failedIndexes = "" } = batch.status ?? {};
  // While the Batch is running, the errors are read again only when their number has doubled.
  const version = isBatchDone(batch) ? "done" : Math.floor(Math.log2(failed));
  const path = `${pathTo("item-errors", namespace, name)}?version=${version}`;
  // The previous groups stay while the next ones load, so that a group that you have opened does not close.
  const lastFetched = useRef<Fetched<ItemErrors>>({});
  lastFetched.current = useFetched<ItemErrors>([path]).get(path) ?? lastFetched.current;
  const { error } = lastFetched.current;
  const errors = error
    ? { error: `${error}. The failed indexes are ${failedIndexes.replaceAll(",", ", ")}.` }
    : lastFetched.current;
  return <FailedItems namespace={namespace} batch={name} errors={errors} failed={failed} />;
}
