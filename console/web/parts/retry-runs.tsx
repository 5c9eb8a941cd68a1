import { useEffect, useRef, useState } from "preact/hooks";
import { lookupName } from "#api/archive/api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Permissions } from "#console/protocol.ts";
import { useHeldDialog } from "../browser/held-dialog.ts";
import { type Fetched, useFetched } from "../live/fetched.ts";
import { permissionsIn, permissionsPath } from "../live/permissions.ts";
import { type LatestRuns, maxRuns, useChangedTemplates, useLatestRuns } from "../live/retry-checks.ts";
import { type RetryResult, retryRun } from "../live/retry-run.ts";
import { runPath } from "../model/paths.ts";
import { runOutcome } from "../model/phases.ts";
import { runCount, scheduledAt } from "../model/run-grid.ts";
import { localTime } from "../model/times.ts";
import { parentOf } from "../model/verbs.ts";
import { FailureLine } from "./failure-line.tsx";
import { PhaseIcon } from "./phase.tsx";

interface Props {
  readonly runs: readonly WorkflowRun[];
}

/** A button that retries a selection of the failed runs among `runs`. */
export function RetryRuns({ runs }: Props) {
  const [isOpen, setOpen] = useState(false);
  const box = useRef<HTMLDivElement>(null);
  // A called run can only be retried with its caller.
  const failed = runs.filter((run) => run.status?.phase === "Failed" && parentOf(run) === undefined);
  const pathOf = ({ metadata }: WorkflowRun) => permissionsPath(metadata.namespace);
  const permissions = useFetched<Permissions>([...new Set(failed.map(pathOf))]);
  const allowed = failed.filter((run) => permissionsIn(permissions.get(pathOf(run)))?.act);
  const close = () => {
    setOpen(false);
    // The button that opened the dialog is removed with the last failed run.
    if (allowed.length === 0) box.current?.focus();
  };

  return (
    <div class="retry-runs" ref={box} tabIndex={-1}>
      {allowed.length > 0 && (
        <button type="button" onClick={() => setOpen(true)}>
          Retry failed runs…
        </button>
      )}
      {isOpen && <RetryDialog runs={allowed} onClose={close} />}
    </div>
  );
}

function RetryDialog({ runs, onClose }: Props & { readonly onClose: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [submitted, setSubmitted] = useState<readonly WorkflowRun[]>();
  useEffect(() => dialog.current?.showModal(), []);
  // Closing the dialog, instead of removing it, returns the focus to the button that opened it.
  const close = () => dialog.current?.close();
  return (
    <dialog ref={dialog} onClose={onClose} aria-label="Retry failed runs">
      <h2>Retry failed runs</h2>
      {submitted === undefined ? (
        <Selection runs={runs} onSubmit={setSubmitted} onClose={close} />
      ) : (
        <Progress runs={submitted} onClose={close} />
      )}
    </dialog>
  );
}

interface StageProps extends Props {
  readonly onClose: () => void;
}

function Selection({ runs, onSubmit, onClose }: StageProps & { readonly onSubmit: (runs: WorkflowRun[]) => void }) {
  const [checked, setChecked] = useState<ReadonlySet<string>>(new Set());
  const found = useLatestRuns(runs);
  const offered = found?.offered ?? [];
  const changesOf = useChangedTemplates(offered);
  const selected = offered.filter(({ metadata }) => checked.has(metadata.uid));
  const isAll = selected.length === offered.length;
  // The user must be able to read about a change before confirming.
  const isChecking = found === undefined || selected.some((run) => changesOf(run) === undefined);
  const toggle = (uid: string) => {
    const next = new Set(checked);
    if (!next.delete(uid)) next.add(uid);

    setChecked(next);
  };

  const toggleAll = () => setChecked(new Set(isAll ? [] : offered.map(({ metadata }) => metadata.uid)));
  return (
    <div class="fields">
      <p>
        Jobs that failed, were cancelled or never ran get another attempt, as do the jobs that depend on them. A batch
        job runs all of its items again.
      </p>
      <div aria-live="polite">
        {found !== undefined && <OmittedRuns {...found} />}
        <ChangeNotice changes={offered.map((run) => changesOf(run)?.value ?? [])} />
      </div>
      {offered.length > 0 && (
        <label class="check">
          <input type="checkbox" checked={isAll} onChange={toggleAll} /> Select all {offered.length}
        </label>
      )}
      <ul hidden={offered.length === 0}>
        {offered.map((run) => (
          <li key={run.metadata.uid}>
            <label class="check">
              <input
                type="checkbox"
                checked={checked.has(run.metadata.uid)}
                onChange={() => toggle(run.metadata.uid)}
              />{" "}
              <RunName run={run} among={offered} />
              {runOutcome(run.status) !== "Failed" && <strong> {runOutcome(run.status)}</strong>}
            </label>
            <FailureLine run={run} />
            <RunChanges changes={changesOf(run)} />
          </li>
        ))}
      </ul>
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        <button
          type="button"
          class="primary"
          disabled={isChecking || selected.length === 0}
          onClick={() => onSubmit(selected)}
        >
          {isChecking ? "Checking the runs…" : `Retry ${runCount(selected.length)}`}
        </button>
      </div>
    </div>
  );
}

function OmittedRuns({ offered, supersededCount, continuedCount, olderCount, errors }: LatestRuns) {
  return (
    <>
      {supersededCount > 0 && (
        <p class="notice">
          Left out {runCount(supersededCount)}, because a later run exists for the same scheduled time.
        </p>
      )}
      {continuedCount > 0 && (
        <p class="notice">Left out {runCount(continuedCount)} that a later run has already continued.</p>
      )}
      {offered.length + olderCount + errors.length === 0 && <p>There is nothing to retry.</p>}
      {errors.length > 0 && (
        <p class="notice bad">
          Left out {runCount(errors.length)}, because the check for later runs failed: {errors[0]}
        </p>
      )}
      {olderCount > 0 && (
        <p class="notice">
          Left out {runCount(olderCount)} before the latest {maxRuns}. Use the filters to find the other runs.
        </p>
      )}
    </>
  );
}

/** @param changes for each run, the Workflows and Actions that have changed since it started */
function ChangeNotice({ changes }: { readonly changes: readonly (readonly string[])[] }) {
  const outdated = changes.filter((names) => names.length > 0);
  if (outdated.length === 0) return null;
  return (
    <p class="notice bad">
      <strong>A Retry does not use your changes.</strong> The definition of {runCount(outdated.length)} has changed, but
      each run keeps its original version. To use the changes, open a run and choose "Continue with current code", or
      repeat scheduled times with <code>krt workflow backfill</code>.
    </p>
  );
}

function RunChanges({ changes = {} }: { readonly changes: Fetched<string[]> | undefined }) {
  const { value = [], error } = changes;
  if (error !== undefined) return <div class="dim">Could not check whether the Workflow has changed: {error}</div>;
  return value.length === 0 ? null : <div class="dim">Changed since this run started: {value.join(", ")}</div>;
}

function RunName({ run, among }: { readonly run: WorkflowRun; readonly among: readonly WorkflowRun[] }) {
  const { namespace, name } = run.metadata;
  const time = localTime(scheduledAt(run));
  const facts = run.spec.scheduledTime === undefined ? [name, `created ${time}`] : [`Scheduled for ${time}`, name];
  const [heading, ...details] = [run.status?.displayName, ...facts].filter(Boolean);
  return (
    <>
      {heading} <small>{details.join(" · ")}</small>
      {among.some(({ metadata }) => metadata.namespace !== namespace) && <small> in {namespace}</small>}
    </>
  );
}

const signs = { Retried: "Succeeded", Rejected: "Failed", "Not sent": "Skipped", Unknown: "Waiting" } as const;
const cancelled: RetryResult = { outcome: "Not sent", message: "you cancelled the remaining retries" };

/** Sends the retries one at a time, so that the runs join their concurrency groups in order. */
function Progress({ runs, onClose }: StageProps) {
  const [results, setResults] = useState<readonly RetryResult[]>([]);
  const isCancelled = useRef(false);
  const button = useRef<HTMLButtonElement>(null);
  const cancel = () => {
    isCancelled.current = true;
  };

  useEffect(() => {
    const retryAll = async () => {
      for (const run of runs) {
        const result = isCancelled.current ? cancelled : await retryRun(run);
        setResults((before) => [...before, result]);
      }
    };

    button.current?.focus();
    void retryAll();
    return cancel;
  }, []);
  const isDone = results.length === runs.length;
  useHeldDialog(!isDone, cancel);
  const counts = [...Map.groupBy(results, ({ outcome }) => outcome)].map(
    ([outcome, group]) => `${outcome}: ${group.length}.`,
  );
  return (
    <div class="fields">
      <p role="status">{isDone ? counts.join(" ") : "Retrying. Keep this dialog open until all runs have a result."}</p>
      <ul aria-label="Results">
        {runs.map((run, index) => {
          const result = results[index];
          return (
            <li key={run.metadata.uid}>
              <PhaseIcon phase={result === undefined ? "Waiting" : signs[result.outcome]} silent />{" "}
              <a
                href={runPath(
                  run.metadata.namespace ?? "",
                  result?.outcome === "Retried" ? run.metadata.name : lookupName(run),
                )}
              >
                <RunName run={run} among={runs} />
              </a>
              <div>
                <strong>{result?.outcome ?? "Waiting"}</strong>
                {result?.message && `: ${result.message}`}
              </div>
            </li>
          );
        })}
      </ul>
      <div class="buttons">
        <button type="button" ref={button} onClick={isDone ? onClose : cancel}>
          {isDone ? "Close" : "Cancel the rest"}
        </button>
      </div>
    </div>
  );
}
