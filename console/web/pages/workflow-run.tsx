import { useEffect, useMemo, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import type { JobStatus, WorkflowRun } from "#api/kinds/workflow-run.ts";
import { annotations } from "#api/labels.ts";
import { isUnconfirmed } from "#api/workflow-phases.ts";
import type { PlannedJob } from "#console/protocol.ts";
import { lackOf } from "#sdk/workflows/tree-model.ts";
import { ask, pathTo } from "../browser/api.ts";
import { jobsOf, layOutJobs } from "../model/job-graph.ts";
import { listPath, objectPath, runPath, withQuery } from "../model/paths.ts";
import { chosenStep, type ShownStep, shownSteps } from "../model/steps.ts";
import { Actions } from "../parts/actions.tsx";
import type { ChartProps } from "../parts/chart.tsx";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { Gate } from "../parts/gate.tsx";
import { JobGraph, valuesOf } from "../parts/job-graph.tsx";
import { LogView } from "../parts/log-view.tsx";
import { ObjectPage } from "../parts/object-page.tsx";
import { Phase, PhaseSign } from "../parts/phase.tsx";
import { Ago, Duration } from "../parts/time.tsx";
import { Artifacts, Outputs } from "../parts/values.tsx";
import { Why } from "../parts/why.tsx";

interface WorkflowRunPageProps {
  readonly namespace: string;
  readonly name: string;
  readonly job?: string;
  readonly step?: string;
}

/** One WorkflowRun, live: its jobs as a graph, the steps of one of them, and their logs. */
export function WorkflowRunPage(props: WorkflowRunPageProps) {
  const { namespace, name } = props;
  return (
    <ObjectPage<WorkflowRun> resource="workflowruns" namespace={namespace} name={name}>
      {(run) => <Whole key={run.metadata.uid} run={run} {...props} />}
    </ObjectPage>
  );
}

const noJobs: Readonly<Record<string, JobStatus>> = {};

function Whole({ run, namespace, name, job, step }: WorkflowRunPageProps & { readonly run: WorkflowRun }) {
  const { metadata, status } = run;
  const plan = usePlan(namespace, name);
  const planned = plan ?? [];
  const statuses = status?.jobs ?? noJobs;
  const jobs = useMemo(() => jobsOf(planned, statuses), [plan, statuses]);
  const graph = useMemo(() => layOutJobs(jobs, planned), [jobs, plan]);
  const selected = job ?? mostInteresting(statuses) ?? jobs[0]?.id;
  const current = selected === undefined ? undefined : statuses[selected];
  const planOf = planned.find(({ id }) => id === selected || selected?.startsWith(`${id}.`));
  const steps = shownSteps(current, planOf);
  const chosen = chosenStep(steps, step);
  const uid = metadata.uid ?? name;
  const state = status?.phase ?? "Pending";
  const charts: [string, ChartProps][] = [
    ["workflow run", { chart: "workflow-run", of: uid, state, reason: status?.reason }],
  ];
  if (selected !== undefined && current !== undefined) {
    const { phase, reason } = current;
    charts.push([`job ${selected}`, { chart: chartOfJob(current), of: `${uid} ${selected}`, state: phase, reason }]);
    if (chosen !== undefined) {
      const of = `${uid} ${selected} ${chosen.path}`;
      charts.push([`step ${chosen.path}`, { chart: chosen.chart, of, state: chosen.phase, reason: chosen.reason }]);
    }
  }
  return (
    <>
      <Head run={run} />
      {/* Without the plan the jobs would stand elsewhere for a moment. */}
      {plan !== undefined && <JobGraph graph={graph} selected={selected} href={(id) => runPath(namespace, name, id)} />}
      {selected !== undefined && (
        <JobPanel namespace={namespace} name={name} id={selected} job={current} steps={steps} chosen={chosen} />
      )}
      <Outputs of={status?.outputs} />
      <Artifacts
        resource="workflowruns"
        namespace={namespace}
        name={name}
        artifacts={Object.entries(statuses).flatMap(([id, { artifacts = {} }]) =>
          Object.entries(artifacts).map(([artifact, ref]) => [`${id}/${artifact}`, ref] as const),
        )}
      />
      <DetailTabs
        resource="workflowruns"
        namespace={namespace}
        name={name}
        version={metadata.resourceVersion}
        charts={charts}
        commands={[
          `krt workflow watch ${name} -n ${namespace}`,
          `krt logs workflowrun/${name} -n ${namespace} --follow`,
          `kubectl get workflowrun ${name} -n ${namespace} -o yaml`,
        ]}
      />
    </>
  );
}

const chartOfJob = ({ instances, workflowRunName }: JobStatus) =>
  instances !== undefined ? "job-matrix" : workflowRunName !== undefined ? "job-workflow" : "job";

function Head({ run }: { readonly run: WorkflowRun }) {
  const { metadata, spec, status } = run;
  const lack = lackOf(run);
  const actor = metadata.annotations?.[annotations.actor];
  return (
    <header class="head">
      <div>
        <h1>{metadata.name}</h1>
        <p class="facts">
          <Phase phase={status?.phase ?? "Pending"} />
          <Duration of={status} />
          {status?.progress !== undefined && <span>{status.progress} jobs</span>}
          {(status?.attempt ?? 1) > 1 && <span>attempt {status?.attempt}</span>}
          {spec.workflowRef !== undefined && (
            <span>
              Workflow{" "}
              <a href={objectPath("workflows", metadata.namespace, spec.workflowRef.name)}>{spec.workflowRef.name}</a>
            </span>
          )}
          <span>
            started <Ago time={metadata.creationTimestamp} />
          </span>
          <a href={withQuery(listPath(metadata.namespace, "runs"), { q: metadata.name })}>view all Runs</a>
          {actor !== undefined && <span>last action by {actor}</span>}
        </p>
      </div>
      <Actions run={run} />
      <Why of={status} />
      {lack !== undefined && <p class="notice">Waiting: {lack.message}</p>}
    </header>
  );
}

interface JobProps {
  readonly namespace: string;
  readonly name: string;
  readonly id: string;
  readonly job: JobStatus | undefined;
  readonly steps: readonly ShownStep[];
  readonly chosen: ShownStep | undefined;
}

function JobPanel({ namespace, name, id, job, steps, chosen }: JobProps) {
  const { query, url, route } = useLocation();
  const line = /^\d+$/.test(query.line ?? "") ? Number(query.line) : undefined;
  return (
    <section class="job-panel" aria-label={`Job ${id}`}>
      <div class="steps">
        <h2>
          {id} <small>{valuesOf(job?.matrix)}</small>
        </h2>
        {/* What a step tells is not told twice. */}
        {job !== undefined && job.phase !== "Succeeded" && !steps.some(({ message }) => message) && (
          <p class="why">{[job.reason, job.message].filter(Boolean).join(": ")}</p>
        )}
        {job?.workflowRunName !== undefined && (
          <p>
            This job is the WorkflowRun <a href={runPath(namespace, job.workflowRunName)}>{job.workflowRunName}</a>.
          </p>
        )}
        <ol>
          {steps.map((one) => (
            <li key={one.path} class={one.path === one.name ? "" : "inner"}>
              <a
                href={runPath(namespace, name, id, one.path)}
                {...(one === chosen && { "aria-current": "step" as const })}
              >
                <PhaseSign phase={one.phase} />
                <span class="name">{one.name}</span>
                <Duration of={one} />
              </a>
              {one.phase !== "Succeeded" && one.message !== undefined && <p class="why">{one.message}</p>}
            </li>
          ))}
        </ol>
      </div>
      <div class="beside">
        {chosen?.phase === "Suspended" && (
          <Gate
            key={`${id} ${chosen.name}`}
            namespace={namespace}
            name={name}
            job={id}
            step={chosen}
            answers={chosen.answers}
          />
        )}
        {chosen?.runName !== undefined && !isUnconfirmed(chosen) && (
          <LogView
            key={`${chosen.runName} ${chosen.attempt}`}
            topic={{ namespace, name: chosen.runName }}
            line={line}
            onLine={(number) => route(withQuery(url, { line: String(number) }), true)}
          />
        )}
        {chosen?.runName === undefined && chosen?.phase !== "Suspended" && (
          <p class="dim empty card">{chosen === undefined ? "Nothing has run yet." : `${chosen.name} has no log.`}</p>
        )}
        <Outputs of={chosen?.outputs} />
      </div>
    </section>
  );
}

/** The job that people come for: what has failed, else what goes on. */
function mostInteresting(jobs: Readonly<Record<string, JobStatus>>): string | undefined {
  const all = Object.entries(jobs).filter(([, { instances }]) => instances === undefined);
  const first = (phase: JobStatus["phase"]) => all.find(([, job]) => job.phase === phase)?.[0];
  return first("Failed") ?? first("Suspended") ?? first("Running") ?? first("Stopping");
}

/** What the run was defined as; undefined until it is known. */
function usePlan(namespace: string, name: string): readonly PlannedJob[] | undefined {
  const [plan, setPlan] = useState<readonly PlannedJob[]>();
  useEffect(() => {
    let isOver = false;
    ask<PlannedJob[]>("GET", pathTo("plan", namespace, name)).then(
      (jobs) => !isOver && setPlan(jobs),
      // Without it the graph has no arrows; everything else is in the run.
      () => !isOver && setPlan([]),
    );
    return () => {
      isOver = true;
    };
  }, [namespace, name]);
  return plan;
}
