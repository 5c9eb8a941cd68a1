import { useMemo, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import { isFromArchive, lookupName } from "#api/archive/api.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { objectKey } from "#api/meta.ts";
import { workflowRunPhases } from "#api/workflows/phases.ts";
import { isStuck, storedJobCountsOf } from "#api/workflows/summary.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { displayRunPhases } from "#sdk/workflows/display-phase.ts";
import { useWorkflowRuns } from "../live/archive.ts";
import { useObjects } from "../live/objects.ts";
import { useWaitingForMe } from "../live/waiting-for-me.ts";
import {
  archiveSelectors,
  hasInput,
  otherWaits,
  parentUid,
  retriedRuns,
  type Wait,
  type WaitingGate,
  waitingGates,
} from "../model/list-filters.ts";
import { listPath, objectPath, runPath } from "../model/paths.ts";
import { runOutcome, shownOutcome } from "../model/phases.ts";
import { parentOf } from "../model/verbs.ts";
import { ArchiveError } from "../parts/error-message.tsx";
import { FailureLine } from "../parts/failure-line.tsx";
import { FilteredList, LinkedFilter, useSetFilter } from "../parts/object-list.tsx";
import { Phase } from "../parts/phase.tsx";
import { RetryRuns } from "../parts/retry-runs.tsx";
import type { Column } from "../parts/table.tsx";
import { Ago, Duration } from "../parts/time.tsx";
import { Commit, TriggerFacts } from "../parts/trigger.tsx";
import { WaitLine } from "../parts/wait-line.tsx";

export const workflowRunColumns = (
  gates: ReturnType<typeof waitingGates>,
  waits: ReturnType<typeof otherWaits>,
  retried: ReadonlySet<string>,
  phaseOf: ReturnType<typeof displayRunPhases>,
): readonly Column<WorkflowRun>[] => [
  { title: "Phase", cell: (run) => <Phase phase={shownOutcome(run, phaseOf)} /> },
  {
    title: "Name",
    main: true,
    cell: (run) => (
      <Name
        run={run}
        isRetried={retried.has(run.metadata.uid)}
        gates={gates.get(run.metadata.uid) ?? []}
        waits={waits.get(run.metadata.uid) ?? []}
      />
    ),
  },
  {
    title: "Workflow",
    wide: true,
    // The Workflow of a trial may not exist.
    cell: ({ metadata, spec: { workflowRef, trial } }) =>
      workflowRef === undefined || trial !== undefined ? (
        <span class="dim">{workflowRef?.name ?? "inline jobs"}</span>
      ) : (
        <a href={objectPath("workflows", metadata.namespace, workflowRef.name)}>{workflowRef.name}</a>
      ),
  },
  { title: "Jobs", wide: true, cell: ({ status }) => storedJobCountsOf(status) },
  { title: "Duration", wide: true, cell: ({ status }) => <Duration of={status} /> },
  { title: "Started", cell: ({ metadata }) => <Ago time={metadata.creationTimestamp} /> },
];

interface NameProps {
  readonly run: WorkflowRun;
  readonly gates: readonly WaitingGate[];
  readonly waits: readonly Wait[];
  readonly isRetried: boolean;
}

/** Failures, gates and other waits appear below the name, where they are also visible on a phone. */
function Name({ run, gates, waits, isRetried }: NameProps) {
  const { namespace = "", name } = run.metadata;
  const title = run.status?.displayName;
  const { scheduledTime } = run.spec;
  const [gate] = gates;
  const parent = parentOf(run);
  const wait = waits.find(isStuck) ?? waits[0];
  // The page of a run also shows the gates of the Workflows that it calls.
  const gatePath = gate?.run === run ? runPath(namespace, name, gate.job, gate.step) : runPath(namespace, name);
  return (
    <>
      <a
        class={[parent && "called", title && "run-title"].filter(Boolean).join(" ")}
        href={runPath(namespace, lookupName(run))}
      >
        {title ?? name}
      </a>
      {title !== undefined && <small> {name}</small>}
      {scheduledTime !== undefined && (
        <small class="scheduled" title={scheduledTime}>
          {" "}
          scheduled for {scheduledTime.slice(0, "YYYY-MM-DDThh:mm".length).replace("T", " ")}
        </small>
      )}
      {isTrial(run) && <small> trial</small>}
      {(run.status?.attempt ?? 1) > 1 && <small> attempt {run.status?.attempt}</small>}
      {isFromArchive(run) && <small> archived{isRetried && ", retried later"}</small>}
      {parent !== undefined && <small> called by {parent}</small>}
      {run.status?.commit !== undefined && (
        <small>
          {" "}
          commit <Commit id={run.status.commit} />
        </small>
      )}
      {run.status?.trigger !== undefined && (
        <div>
          <small>
            <TriggerFacts trigger={run.status.trigger} />
          </small>
        </div>
      )}
      {run.status?.phase === "Failed" && <FailureLine run={run} />}
      {gate !== undefined && (
        <a class="waits" href={gatePath}>
          {gates.length > 1 ? `${gates.length} gates` : "Gate"}: {gate.message ?? `${gate.job}/${gate.step}`}
        </a>
      )}
      <WaitLine wait={wait} href={runPath(namespace, name)} />
    </>
  );
}

/** The number of archived runs that are loaded at a time, and in all. */
const archiveStep = 200;
const maxArchived = 2000;

const outcomes = [...workflowRunPhases, "Stopped", "Terminated"];

export function WorkflowRuns({ namespace }: { readonly namespace?: string }) {
  const { query } = useLocation();
  const { q = "", workflow = "", input = "", waiting } = query;
  const setFilter = useSetFilter();
  const [limit, setLimit] = useState(archiveStep);
  const workflows = useObjects<Workflow>(
    q === "" ? undefined : { resource: "workflows", ...(namespace && { namespace }) },
  );
  const list = useWorkflowRuns(namespace, archiveSelectors(query, [...workflows.objects.values()]), limit);
  const gates = useMemo(() => waitingGates([...list.objects.values()]), [list.objects]);
  const waits = useMemo(() => otherWaits([...list.objects.values()]), [list.objects]);
  const retried = useMemo(() => retriedRuns([...list.objects.values()]), [list.objects]);
  const phaseOf = useMemo(() => displayRunPhases([...list.objects.values()]), [list.objects]);
  const titles = new Map(
    workflows.objects.values().map(({ metadata, spec }) => [objectKey(metadata.namespace, metadata.name), spec.name]),
  );

  const isForMe = waiting === "me";
  // A called run is left out, because its caller shows the same gates.
  const candidates = isForMe ? [...list.objects.values()].filter((run) => workflow !== "" || !parentUid(run)) : [];
  const forMe = useWaitingForMe(candidates, gates);
  return (
    <FilteredList<WorkflowRun>
      resource="workflowruns"
      namespace={namespace}
      list={forMe.isLoading ? { ...list, synced: false } : list}
      columns={workflowRunColumns(isForMe ? forMe.gates : gates, waits, retried, phaseOf)}
      phases={outcomes}
      phaseOf={({ status }) => runOutcome(status)}
      wordsOf={({ metadata, spec, status }) => [
        status?.displayName,
        spec.workflowRef?.name,
        titles.get(objectKey(metadata.namespace, spec.workflowRef?.name)),
        ...(gates.get(metadata.uid) ?? []).map(({ message }) => message),
      ]}
      hasDates
      actions={(found) => <RetryRuns runs={found.filter(({ metadata }) => !retried.has(metadata.uid))} />}
      notice={
        list.archive?.hasMore ? (
          <p class="dim">
            The archive has older runs, which you can find with the filters.{" "}
            {limit < maxArchived && (
              <button type="button" onClick={() => setLimit(limit + archiveStep)}>
                Load more
              </button>
            )}
          </p>
        ) : (
          <ArchiveError error={list.archive?.error} />
        )
      }
      matches={(run) =>
        (workflow === "" || run.spec.workflowRef?.name === workflow) &&
        (input === "" || hasInput(run, input)) &&
        (!isForMe || forMe.runs.has(run))
      }
      empty={
        <>
          No workflow runs found. Start a <a href={listPath(namespace, "workflows")}>Workflow</a>, or run{" "}
          <code>krt workflow run -f FILE</code>.
        </>
      }
    >
      <input
        type="text"
        placeholder="Input: name=value"
        aria-label="Input"
        value={input}
        onInput={({ currentTarget }) => setFilter({ input: currentTarget.value })}
      />
      <label>
        <input
          type="checkbox"
          checked={isForMe}
          onChange={({ currentTarget }) => setFilter({ waiting: currentTarget.checked ? "me" : "" })}
        />
        Waiting for me
      </label>
      <LinkedFilter parameter="workflow" label="Workflow" />
    </FilteredList>
  );
}
