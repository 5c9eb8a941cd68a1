import type { Run } from "#api/kinds/run.ts";
import type { Runtime } from "#api/kinds/runtime.ts";
import { labels } from "#api/labels.ts";
import { queueOf } from "#api/runs/queue-order.ts";
import { autoscalingOf, desiredReplicasOf, replicasOf } from "#api/runtimes/spec.ts";
import { findCondition } from "#api/status/conditions.ts";
import type { Pod } from "#kube/builtin.ts";
import { now } from "../browser/clock.ts";
import { useObjects } from "../live/objects.ts";
import { listPath, withQuery } from "../model/paths.ts";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { ErrorMessage } from "../parts/error-message.tsx";
import { Meter } from "../parts/meter.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { RuntimePods } from "../parts/runtime-pods.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { Ago } from "../parts/time.tsx";
import { runColumns } from "./runs.tsx";
import { slotsOf, usedSlotsOf } from "./runtimes.tsx";

interface RuntimePageProps {
  readonly namespace: string;
  readonly name: string;
}

/** Selects unfinished Runs, in a form that a field selector can express. */
const unfinishedSelector = ["Succeeded", "Failed", "Timeout", "Cancelled"].map((phase) => `status.phase!=${phase}`);

/** The page of one Runtime. It shows the Pods with their Runs, and the queue. */
export function RuntimePage({ namespace, name }: RuntimePageProps) {
  return (
    <ObjectPage<Runtime> resource="runtimes" namespace={namespace} name={name}>
      {(runtime) => (
        <>
          <h1>{name}</h1>
          <p class="facts">
            <span>
              {runtime.status?.readyReplicas ?? 0} of {desiredReplicasOf(runtime)} Pods ready
            </span>
            <ScalingRange runtime={runtime} />
            <Meter value={usedSlotsOf(runtime)} of={slotsOf(runtime)} />
            <span>{runtime.status?.waitingRuns ?? 0} waiting</span>
            <span>
              created <Ago time={runtime.metadata.creationTimestamp} />
            </span>
          </p>
          <Notices of={runtime} />
          <Work namespace={namespace} name={name} />
          <DetailTabs
            resource="runtimes"
            namespace={namespace}
            name={name}
            version={runtime.metadata.resourceVersion}
            statecharts={[]}
            commands={[
              `krt runtime get ${name} -n ${namespace}`,
              `krt list --runtime ${name} -n ${namespace}`,
              runtime.spec.autoscaling === undefined
                ? `kubectl scale runtime ${name} -n ${namespace} --replicas=${replicasOf(runtime.spec) + 1}`
                : `kubectl edit runtime ${name} -n ${namespace}`,
            ]}
          />
        </>
      )}
    </ObjectPage>
  );
}

function ScalingRange({ runtime }: { readonly runtime: Runtime }) {
  const policy = autoscalingOf(runtime.spec);
  return policy === undefined ? null : (
    <span>
      scales from {policy.minReplicas} to {policy.maxReplicas} Pods
    </span>
  );
}

/** Explains why Pods are missing or failing. During a broken rollout, the old Pods keep the Runtime available. */
function Notices({ of: { status } }: { readonly of: Runtime }) {
  const conditionIf = (type: string, value: string) => {
    const condition = findCondition(status?.conditions, type);
    return condition?.status === value ? condition : undefined;
  };

  const degraded = conditionIf("Degraded", "True");
  const progress = conditionIf("Progressing", "True") ?? conditionIf("Available", "False");
  // The message of a blocked rollout includes its progress.
  const isRepeated = progress !== undefined && degraded?.message.includes(progress.message);
  const notices = [degraded, ...(status?.shortages ?? []), isRepeated ? undefined : progress];
  return (
    <>
      {notices.map(
        (notice) =>
          notice && (
            <p key={notice.message} class={notice === degraded ? "notice bad" : "notice"}>
              <strong>{notice.reason}</strong> {notice.message}
            </p>
          ),
      )}
    </>
  );
}

/** The number of queued Runs that the page shows. */
const maxQueued = 100;

function Work({ namespace, name }: RuntimePageProps) {
  const pods = useObjects<Pod>({ resource: "pods", namespace, labelSelector: `${labels.runtime}=${name}` });
  const fieldSelector = [`spec.runtime=${name}`, ...unfinishedSelector].join(",");
  const runs = useObjects<Run>({ resource: "runs", namespace, fieldSelector });
  const unfinished = [...runs.objects.values()];
  const queue = queueOf(unfinished, now());
  const shown = queue.slice(0, maxQueued);
  const queueColumns: readonly Column<Run>[] = [
    { title: "Position", cell: (run) => shown.indexOf(run) + 1 },
    ...runColumns.filter(({ title }) => title === "Name" || title === "Workflow run"),
    { title: "Priority", wide: true, cell: ({ spec }) => spec.priority ?? 0 },
    { title: "Created", wide: true, cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
  ];

  const podUids = new Set(pods.objects.values().map(({ metadata }) => metadata.uid));
  // The user may lack the permission to list Pods, and a lost Pod can be deleted before its Runs have ended.
  const elsewhere = unfinished.filter(({ status }) => status?.assignedPodUID && !podUids.has(status.assignedPodUID));
  return (
    <>
      <section class="tool" aria-label="Pods">
        <h2>Pods</h2>
        {pods.error === undefined ? <RuntimePods pods={pods} runs={unfinished} /> : <ErrorMessage error={pods.error} />}
      </section>
      {runs.error !== undefined && <ErrorMessage error={runs.error} />}
      {elsewhere.length > 0 && (pods.synced || pods.error !== undefined) && (
        <section class="tool" aria-label="Other active Runs">
          <h2>Other active Runs</h2>
          <Table columns={runColumns} rows={elsewhere} wraps empty="" />
        </section>
      )}
      <section class="tool" aria-label="Queue">
        <h2>Queue</h2>
        <Table columns={queueColumns} rows={shown} wraps empty={runs.synced ? "No Runs are queued." : "Loading…"} />
        {queue.length > maxQueued && (
          <p class="dim">
            These are the next {maxQueued} of{" "}
            <a href={withQuery(listPath(namespace, "runs"), { q: name, phase: "Pending" })}>
              {queue.length.toLocaleString("en")} pending Runs
            </a>
            .
          </p>
        )}
      </section>
    </>
  );
}
