import { lookupName } from "#api/archive/api.ts";
import type { JobOrigin, PlannedJob, ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { describeSameSource, outdatedJobs, outdatedWarning } from "#api/workflows/reuse.ts";
import { isGithubRun, reuseCommand } from "#api/workflows/reuse-command.ts";
import { isTrial } from "#api/workflows/trials.ts";
import { confirmedParts } from "#console/confirmed-plan.ts";
import type { StartRequest } from "#console/protocol.ts";
import { listOf } from "#util/list-of.ts";
import { whyNotReusable } from "#workflows/reuse/eligibility.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { useObjects } from "../live/objects.ts";
import { runPath } from "../model/paths.ts";
import type { ConfirmedAction } from "./confirmed-actions.tsx";
import { ContinueInputs, enteredInputs } from "./continue-inputs.tsx";

interface RunProps {
  readonly run: WorkflowRun;
}

const canContinue = (run: WorkflowRun): boolean =>
  run.status?.phase === "Failed" && !isGithubRun(run) && whyNotReusable(run, run) === undefined;

/** The console has neither the files of a trial, nor the files of a run with inline jobs. */
export const storedWorkflowOf = (run: WorkflowRun): string | undefined =>
  isTrial(run) ? undefined : run.spec.workflowRef?.name;

const commandFor = (run: WorkflowRun, rerun?: readonly string[]): string =>
  `krt ${reuseCommand(run, rerun)} -n ${run.metadata.namespace}`;

/**
 * Returns the action that starts a new run of the deployed Workflow and reuses a failed run, if that is possible.
 *
 * @param route opens a page of the console
 */
export function continueAction(run: WorkflowRun, route: (path: string) => void): ConfirmedAction | undefined {
  const { namespace = "" } = run.metadata;
  const workflow = storedWorkflowOf(run);
  if (workflow === undefined || !canContinue(run)) return undefined;

  const post = <T,>(kind: string, form: FormData, plan?: string) => {
    const request: StartRequest = { reuse: lookupName(run), inputs: enteredInputs(form), ...(plan && { plan }) };
    return apiRequest<T>("POST", pathTo(kind, namespace, workflow), request);
  };

  return {
    label: "Continue with current code",
    hint: "New run that keeps the valid results",
    description: `A new run starts with the current version of Workflow ${workflow}, and with the inputs and the scheduled time of this run. It keeps the results that are still valid, and runs the other jobs.`,
    fields: (errors) => <ContinueInputs run={run} errors={errors} />,
    async preview(form) {
      const reuse = await post<ReuseStatus>("reuse-preview", form);
      const view = (
        <div class="reuse-plan">
          <PlanDetails reuse={reuse} />
        </div>
      );
      return { view, id: confirmedParts(reuse) };
    },
    perform: async (_, form, plan) =>
      route(runPath(namespace, (await post<{ name: string }>("start", form, plan)).name)),
  };
}

/** Replaces the button for a run that only its author can continue. */
export function ContinueHint({ run }: RunProps) {
  if (storedWorkflowOf(run) !== undefined || !canContinue(run)) return null;
  return (
    <p class="dim">
      To continue with fixed code, run <code>{commandFor(run)}</code>
    </p>
  );
}

interface OriginProps {
  readonly namespace: string;
  readonly origin: JobOrigin;
  readonly job?: string | undefined;
}

/** Links to an earlier run. Only its UID identifies it after it has left the cluster, because names can be reused. */
export function OriginLink({ namespace, origin: { name, uid }, job }: OriginProps) {
  const selection = { resource: "workflowruns", namespace, fieldSelector: `metadata.name=${name}` } as const;
  const { objects, synced } = useObjects<WorkflowRun>(selection);
  const hasLeft = synced && !objects.values().some(({ metadata }) => metadata.uid === uid);
  return <a href={runPath(namespace, hasLeft ? uid : name, job)}>{name}</a>;
}

/** Warns about kept results that are older than their code, before anyone approves or uses them. */
export function OutdatedResults({ run }: RunProps) {
  const warning = outdatedWarning(run.status);
  if (warning === undefined) return null;

  const ids = outdatedJobs(run.status).map(({ id }) => id);
  return (
    <p class="notice" role="note">
      <strong>Outdated results:</strong> {warning}. To compute them again after this run has finished, run{" "}
      <code>{commandFor(run, ids)}</code>
    </p>
  );
}

const decisions: Readonly<Record<PlannedJob["decision"], string>> = { Run: "Run", Keep: "Keep", LeaveOut: "Leave out" };

/** Explains why each job of a run with `spec.reuse` runs or is kept. */
export function ReusePlan({ run: { metadata, status } }: RunProps) {
  const reuse = status?.reuse;
  if (reuse?.jobs === undefined) return null;

  return (
    <section class="card reuse-plan" aria-label="Plan">
      <h2>
        Reusing <OriginLink namespace={metadata.namespace ?? ""} origin={reuse} />
      </h2>
      <PlanDetails reuse={reuse} />
    </section>
  );
}

function PlanDetails({ reuse }: { readonly reuse: ReuseStatus }) {
  const { jobs = [], changedFiles = [] } = reuse;
  return (
    <>
      <ul>
        {jobs.map(({ id, decision, message, changes }) => (
          <li key={id}>
            <span class="dim">{decisions[decision]}</span> <b>{id}</b>{" "}
            <span>
              {message}
              {changes !== undefined && `; changes to ${listOf(changes)} may affect the kept result`}
            </span>
          </li>
        ))}
      </ul>
      {reuse.inheritedInputs && <p>Inherited inputs: {listOf(reuse.inheritedInputs, reuse.inheritedInputs.length)}</p>}
      {reuse.sameSource && <p>{describeSameSource(reuse.name)}</p>}
      {changedFiles.length > 0 && <p>Changed files: {listOf(changedFiles, changedFiles.length)}</p>}
      <p class="dim">Secrets and images are not compared.</p>
    </>
  );
}
