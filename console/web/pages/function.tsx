import { useLocation } from "preact-iso";
import { isReplicaOf, replicaSelector } from "#api/functions/replicas.ts";
import { timelineOf } from "#api/history/timeline.ts";
import type { FunctionResource } from "#api/kinds/function.ts";
import type { Run } from "#api/kinds/run.ts";
import type { FunctionPermissions } from "#console/protocol.ts";
import { revisionOf, scalingRange } from "#sdk/functions/summary.ts";
import { pathTo } from "../browser/api.ts";
import { useFetched } from "../live/fetched.ts";
import { useObjects } from "../live/objects.ts";
import { newestFirst } from "../model/list-filters.ts";
import { objectPath, withQuery } from "../model/paths.ts";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { ErrorMessage } from "../parts/error-message.tsx";
import { FunctionCall } from "../parts/function-call.tsx";
import { CallMetrics } from "../parts/function-metrics.tsx";
import { describeRevision, Revisions } from "../parts/function-revisions.tsx";
import { LogView } from "../parts/log-view.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { Phase } from "../parts/phase.tsx";
import { StatusReason } from "../parts/status-reason.tsx";
import { type Column, Table } from "../parts/table.tsx";
import { Ago } from "../parts/time.tsx";
import { phaseOf, readyOf } from "./functions.tsx";

/** The live page of one Function. */
export function FunctionPage({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  const { query, url, route } = useLocation();
  const permissionsPath = pathTo("rights", namespace, "functions", name);
  const permissions = useFetched<FunctionPermissions>([permissionsPath]).get(permissionsPath)?.value;
  return (
    <ObjectPage<FunctionResource> resource="functions" namespace={namespace} name={name}>
      {(current) => {
        const { metadata, spec, status } = current;
        const { runtime, mode } = spec.template.spec;
        const serving = status?.revisions?.find(({ number }) => number === status.deployedRevision);
        return (
          <>
            <h1>{name}</h1>
            <p class="facts">
              <Phase phase={phaseOf(current)} />
              <span>{readyOf(current)} replicas ready</span>
              {spec.autoscaling !== undefined && <span>{scalingRange(current)}</span>}
              {serving && <span>serving revision {describeRevision(serving)}</span>}
              <span>handler {mode?.function?.handler}</span>
              <span>
                Runtime <a href={objectPath("runtimes", namespace, runtime)}>{runtime}</a>
              </span>
              <span>
                created <Ago time={metadata.creationTimestamp} />
              </span>
            </p>
            <StatusReason of={status} />
            <CallMetrics key={`metrics ${metadata.uid}`} namespace={namespace} name={name} />
            <Replicas of={current} />
            <Revisions of={current} mayRollBack={permissions?.rollback === true} />
            <Conditions of={current} />
            {permissions?.call === true && (
              <FunctionCall key={`call ${metadata.uid}`} namespace={namespace} name={name} />
            )}
            {permissions?.call === false && (
              <p class="dim">
                Ask your cluster administrator for the verb call on runs.kruntimes.io to test this function.
              </p>
            )}
            <h2>Log of all replicas</h2>
            <LogView
              key={metadata.uid}
              topic={{ namespace, name, ofFunction: true }}
              line={/^\d+$/.test(query.line ?? "") ? Number(query.line) : undefined}
              onLine={(line) => route(withQuery(url, { line: String(line) }), true)}
            />
            <DetailTabs
              resource="functions"
              namespace={namespace}
              name={name}
              version={metadata.resourceVersion}
              statecharts={[
                ["Function", { chart: "function", state: phaseOf(current), timeline: timelineOf("Function", current) }],
              ]}
              commands={[
                `krt logs function/${name} -n ${namespace} --follow`,
                `krt describe function/${name} -n ${namespace}`,
                `krt function call ${name} -n ${namespace} '{}'`,
                `krt function scale ${name} -n ${namespace} --replicas 2`,
              ]}
            />
          </>
        );
      }}
    </ObjectPage>
  );
}

function Replicas({ of }: { readonly of: FunctionResource }) {
  const { namespace = "", name } = of.metadata;
  const { objects, synced, error } = useObjects<Run>({
    resource: "runs",
    namespace,
    labelSelector: replicaSelector(name),
  });
  const columns: readonly Column<Run>[] = [
    {
      title: "Run",
      main: true,
      cell: ({ metadata }) => <a href={objectPath("runs", namespace, metadata.name)}>{metadata.name}</a>,
    },
    { title: "Phase", cell: ({ status }) => <Phase phase={status?.phase ?? "Pending"} /> },
    { title: "Revision", cell: (run) => revisionOf(of, run) },
    { title: "Pod", wide: true, cell: ({ status }) => status?.assignedPod },
    { title: "Reason", wide: true, cell: ({ status }) => status?.reason },
    { title: "Created", wide: true, cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
  ];
  const rows = [...objects.values()].filter((run) => isReplicaOf(run, of)).sort(newestFirst);
  return (
    <section aria-label="Replicas">
      <h2>Replicas</h2>
      {error === undefined ? (
        <Table columns={columns} rows={rows} wraps empty={synced ? "This Function has no replicas now." : "Loading…"} />
      ) : (
        <ErrorMessage error={error} />
      )}
    </section>
  );
}

function Conditions({ of: { status } }: { readonly of: FunctionResource }) {
  if (!status?.conditions?.length) return null;
  return (
    <section class="tool" aria-label="Conditions">
      <h2>Conditions</h2>
      <ul class="card conditions">
        {status.conditions.map(({ type, status: value, reason, message, lastTransitionTime }) => (
          <li key={type}>
            <strong>
              {type}: {value}
            </strong>{" "}
            <span class="dim">
              {reason}, <Ago time={lastTransitionTime} />
            </span>{" "}
            {message.split("\n")[0]}
          </li>
        ))}
      </ul>
    </section>
  );
}
