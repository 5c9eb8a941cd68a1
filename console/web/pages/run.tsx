import { useEffect } from "preact/hooks";
import { useLocation } from "preact-iso";
import { controllingFunction } from "#api/functions/replicas.ts";
import { timelineOf } from "#api/history/timeline.ts";
import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { isTerminal } from "#api/runs/spec.ts";
import type { RunPermissions } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import { useFetched } from "../live/fetched.ts";
import { useObject } from "../live/objects.ts";
import { objectPath, runPath, withQuery } from "../model/paths.ts";
import { Artifacts } from "../parts/artifacts.tsx";
import { CancelRun } from "../parts/cancel-run.tsx";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { FunctionCall } from "../parts/function-call.tsx";
import { LogView } from "../parts/log-view.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { Phase } from "../parts/phase.tsx";
import { SessionFiles } from "../parts/session-files.tsx";
import { SessionTerminal } from "../parts/session-terminal.tsx";
import { StatusReason } from "../parts/status-reason.tsx";
import { Ago, Duration } from "../parts/time.tsx";
import { Usage } from "../parts/usage.tsx";
import { Outputs } from "../parts/values.tsx";

/** The live page of one Run. */
export function RunPage({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  const { query, url, route } = useLocation();
  const permissionsPath = pathTo("rights", namespace, "runs", name);
  const permissions = useFetched<RunPermissions>([permissionsPath]).get(permissionsPath)?.value;
  return (
    <ObjectPage<Run>
      resource="runs"
      namespace={namespace}
      name={name}
      notFound={<RedirectToFunction namespace={namespace} name={name} />}
    >
      {(run) => {
        const { metadata, spec, status } = run;
        const owner = metadata.labels?.[labels.workflowRun];
        const functionName = controllingFunction(run)?.name;
        const state = status?.phase ?? "Pending";
        return (
          <>
            <div class="head">
              <h1>{name}</h1>
              {permissions?.cancel && <CancelRun key={metadata.uid} run={run} />}
            </div>
            <p class="facts">
              <Phase phase={state} />
              <Duration of={status} />
              <span>
                Runtime <a href={objectPath("runtimes", namespace, spec.runtime)}>{spec.runtime}</a>
              </span>
              {status?.assignedPod !== undefined && <span>Pod {status.assignedPod}</span>}
              {(status?.attempt ?? 1) > 1 && <span>attempt {status?.attempt}</span>}
              {status?.exitCode !== undefined && <span>exit code {status.exitCode}</span>}
              <Usage of={run} />
              {spec.workspace !== undefined && <span>workspace {spec.workspace.name}</span>}
              {owner !== undefined && (
                <span>
                  of <a href={runPath(namespace, owner, metadata.labels?.[labels.job])}>{owner}</a>
                </span>
              )}
              {functionName !== undefined && (
                <span>
                  replica of <a href={objectPath("functions", namespace, functionName)}>{functionName}</a>
                </span>
              )}
              <span>
                created <Ago time={metadata.creationTimestamp} />
              </span>
            </p>
            <StatusReason of={status} subject={{ ...run, kind: "Run" }} />
            {permissions !== undefined && functionName === undefined && (
              <Tools key={metadata.uid} run={run} permissions={permissions} />
            )}
            <Outputs of={status?.outputs} />
            <Artifacts
              resource="runs"
              namespace={namespace}
              name={name}
              holder={run}
              artifacts={(status?.artifactRefs ?? []).map((ref) => [ref.name, ref])}
            />
            <LogView
              key={status?.attempt}
              topic={{ namespace, name }}
              line={/^\d+$/.test(query.line ?? "") ? Number(query.line) : undefined}
              onLine={(line) => route(withQuery(url, { line: String(line) }), true)}
            />
            <DetailTabs
              resource="runs"
              namespace={namespace}
              name={name}
              version={metadata.resourceVersion}
              statecharts={[["Run", { chart: "run", state, timeline: timelineOf("Run", run) }]]}
              commands={[
                `krt logs ${name} -n ${namespace} --follow`,
                `krt describe ${name} -n ${namespace}`,
                `kubectl get run ${name} -n ${namespace} -o yaml`,
              ]}
            />
          </>
        );
      }}
    </ObjectPage>
  );
}

/** Keeps a link to a function Run working after a Function has replaced that Run. */
function RedirectToFunction({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  const { route } = useLocation();
  const exists = useObject({ resource: "functions", namespace, name }).object !== undefined;
  useEffect(() => {
    if (exists) route(objectPath("functions", namespace, name), true);
  }, [exists]);
  return null;
}

/** The terminal and files of a session, or the test call of a function. */
function Tools({
  run: { metadata, spec, status },
  permissions,
}: {
  readonly run: Run;
  readonly permissions: RunPermissions;
}) {
  const target = { namespace: metadata.namespace ?? "", name: metadata.name };
  const isReady = status?.phase === "Ready";
  const denied = (operation: string) =>
    isTerminal(status?.phase) ? null : <p class="dim">Ask your cluster administrator for {operation}.</p>;
  if (spec.mode?.function !== undefined) {
    if (!permissions.call) return denied("the verb call on runs.kruntimes.io to test this function");
    return isReady ? <FunctionCall {...target} /> : null;
  }

  if (spec.mode?.session === undefined) return null;
  if (!permissions.connect)
    return denied("get and create on runs.sessions.kruntimes.io/session to work in this session");
  return (
    <>
      <SessionTerminal {...target} isReady={isReady} />
      {isReady && <SessionFiles {...target} />}
    </>
  );
}
