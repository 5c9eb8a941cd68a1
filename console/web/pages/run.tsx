import { useLocation } from "preact-iso";
import { timelineOf } from "#api/history/timeline.ts";
import type { Run } from "#api/kinds/run.ts";
import { labels } from "#api/labels.ts";
import { objectPath, runPath, withQuery } from "../model/paths.ts";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { LogView } from "../parts/log-view.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { Phase } from "../parts/phase.tsx";
import { Ago, Duration } from "../parts/time.tsx";
import { Artifacts, Outputs } from "../parts/values.tsx";
import { Why } from "../parts/why.tsx";

/** The live page of one Run. */
export function RunPage({ namespace, name }: { readonly namespace: string; readonly name: string }) {
  const { query, url, route } = useLocation();
  return (
    <ObjectPage<Run> resource="runs" namespace={namespace} name={name}>
      {(run) => {
        const { metadata, spec, status } = run;
        const owner = metadata.labels?.[labels.workflowRun];
        const state = status?.phase ?? "Pending";
        return (
          <>
            <h1>{name}</h1>
            <p class="facts">
              <Phase phase={state} />
              <Duration of={status} />
              <span>
                Runtime <a href={objectPath("runtimes", namespace, spec.runtime)}>{spec.runtime}</a>
              </span>
              {status?.assignedPod !== undefined && <span>Pod {status.assignedPod}</span>}
              {(status?.attempt ?? 1) > 1 && <span>attempt {status?.attempt}</span>}
              {status?.exitCode !== undefined && <span>exit code {status.exitCode}</span>}
              {spec.workspace !== undefined && <span>workspace {spec.workspace.name}</span>}
              {owner !== undefined && (
                <span>
                  of <a href={runPath(namespace, owner, metadata.labels?.[labels.job])}>{owner}</a>
                </span>
              )}
              <span>
                created <Ago time={metadata.creationTimestamp} />
              </span>
            </p>
            <Why of={status} />
            <Outputs of={status?.outputs} />
            <Artifacts
              resource="runs"
              namespace={namespace}
              name={name}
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
              charts={[["Run", { chart: "run", state, timeline: timelineOf("Run", run) }]]}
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
