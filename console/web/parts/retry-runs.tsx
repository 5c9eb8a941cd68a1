import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { lookupName } from "#api/archive-api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import type { Permissions } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import { useFetched } from "../live/fetched.ts";
import { type RetryResult, retryRun } from "../live/retry-run.ts";
import { runPath } from "../model/paths.ts";
import { runOutcome } from "../model/phases.ts";
import { byScheduledTime } from "../model/run-grid.ts";
import { parentOf } from "../model/verbs.ts";
import { FailureLine } from "./failure-line.tsx";
import { PhaseSign } from "./phase.tsx";

/** The maximum number of runs that the dialog offers. */
const maxRuns = 100;

interface Props {
  readonly runs: readonly WorkflowRun[];
}

/** A button that retries a selection of the failed runs among `runs`. */
export function RetryRuns({ runs }: Props) {
  const [isOpen, setOpen] = useState(false);
  const box = useRef<HTMLDivElement>(null);
  // A called run can only be retried with its caller.
  const failed = runs.filter((run) => run.status?.phase === "Failed" && parentOf(run) === undefined);
  const permissionsPath = ({ metadata }: WorkflowRun) => pathTo("rights", metadata.namespace ?? "");
  const permissions = useFetched<Permissions>([...new Set(failed.map(permissionsPath))]);
  const allowed = failed.filter((run) => permissions.get(permissionsPath(run))?.value?.act === true);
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
  const offered = runs.toSorted(byScheduledTime).slice(-maxRuns);
  const selected = offered.filter(({ metadata }) => checked.has(metadata.uid));
  const isAll = selected.length === offered.length;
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
      {runs.length > maxRuns && (
        <p class="notice">
          These are the latest {maxRuns} of {runs.length} failed runs. Use the filters to find the other runs.
        </p>
      )}
      <label class="check">
        <input type="checkbox" checked={isAll} onChange={toggleAll} /> Select all {offered.length}
      </label>
      <ul>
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
          </li>
        ))}
      </ul>
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Cancel
        </button>
        <button type="button" class="primary" disabled={selected.length === 0} onClick={() => onSubmit(selected)}>
          Retry {selected.length} {selected.length === 1 ? "run" : "runs"}
        </button>
      </div>
    </div>
  );
}

function RunName({ run, among }: { readonly run: WorkflowRun; readonly among: readonly WorkflowRun[] }) {
  const { namespace, name } = run.metadata;
  const title = run.status?.displayName;
  return (
    <>
      {title ?? name}
      {title !== undefined && <small> {name}</small>}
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
  // Closing the dialog early would hide which runs were retried.
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Escape") return;
    event.preventDefault();
    cancel();
  };
  useLayoutEffect(() => {
    if (isDone) return;
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, [isDone]);
  const counts = [...Map.groupBy(results, ({ outcome }) => outcome)].map(
    ([outcome, all]) => `${outcome}: ${all.length}.`,
  );
  return (
    <div class="fields">
      <p role="status">{isDone ? counts.join(" ") : "Retrying. Keep this dialog open until all runs have a result."}</p>
      <ul aria-label="Results">
        {runs.map((run, index) => {
          const result = results[index];
          return (
            <li key={run.metadata.uid}>
              <PhaseSign phase={result === undefined ? "Waiting" : signs[result.outcome]} silent />{" "}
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
