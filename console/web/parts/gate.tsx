import { useId, useState } from "preact/hooks";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";
import { errorMessage } from "#util/error-message.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { useIsSettled } from "../browser/stray-clicks.ts";
import { type Approval, useApprovals } from "../live/approvals.ts";
import { useKnownPermissions } from "../live/permissions.ts";
import type { JobNode } from "../model/job-tree.ts";
import type { DisplayStep } from "../model/steps.ts";
import { approveWithDefaultsVerb, rejectVerb } from "../model/verbs.ts";
import { Actions } from "./actions.tsx";
import { Field } from "./field.tsx";
import { GateReview } from "./gate-review.tsx";
import { Inputs } from "./run-head.tsx";
import type { StepReportsProps } from "./step-reports.tsx";
import { At } from "./time.tsx";

/** More gates than this are folded, so that a matrix of gates does not fill the page. */
const maxUnfolded = 4;

type GatesProps = Omit<Props, "job" | "step" | "approval" | "isFirst" | "isSettled">;

/** The gates that are waiting anywhere in a run, including those in called Workflows. */
export function Gates(shared: GatesProps) {
  const waiting = shared.jobs.flatMap((job) =>
    job.steps
      .filter(({ phase }) => phase === "Suspended")
      .map((step) => ({ job, step, id: { run: job.owner, job: job.id, step: step.name } })),
  );
  const approvalOf = useApprovals(waiting.map(({ id }) => id));
  const keys = waiting.map(({ job, step }) => `${job.path} ${step.path} ${step.startTime}`);
  const isSettled = useIsSettled(keys.join("\n"));
  const gates = waiting.map(({ job, step, id }, index) => (
    <Gate
      key={keys[index]}
      isSettled={isSettled}
      job={job}
      step={step}
      approval={approvalOf(id)}
      isFirst={index === 0}
      {...shared}
    />
  ));
  if (gates.length === 0) return null;
  return (
    <section aria-label="Waiting gates">
      <div class="gates">{gates.slice(0, maxUnfolded)}</div>
      {gates.length > maxUnfolded && (
        <details>
          <summary>More waiting gates ({gates.length - maxUnfolded})</summary>
          <div class="gates">{gates.slice(maxUnfolded)}</div>
        </details>
      )}
    </section>
  );
}

interface Props {
  readonly job: JobNode;
  readonly step: DisplayStep;
  /** All jobs of the run, and of the Workflows that it calls. */
  readonly jobs: readonly JobNode[];
  readonly inputs: Readonly<Record<string, unknown>>;
  readonly summaries: StepReportsProps;
  readonly approval: Approval;
  readonly isFirst: boolean;
  /** False just after gates have appeared or disappeared, which moves the cards. */
  readonly isSettled: boolean;
  readonly mayAct: boolean;
  /** Whether the definitions of the jobs may still be on their way. */
  readonly isLoading: boolean;
}

function Gate({ job, step, jobs, inputs, summaries, approval, isFirst, isSettled, mayAct, isLoading }: Props) {
  const { namespace = "", name } = job.owner.metadata;
  const { answers = {} } = step;
  const nodeFieldSelector = gateSelector(job.id, step);
  // Only the definition of the gate lists its values.
  const isDefined = step.chart === "step-gate";
  const isUnavailable = !isDefined && !isLoading;
  const isApprover = approval.denial === undefined;
  const formId = useId();
  const [comment, setComment] = useState("");
  const message = comment.trim();
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  const open = async (event: SubmitEvent) => {
    event.preventDefault();
    const formData = new FormData(event.currentTarget as HTMLFormElement);
    const values = Object.keys(answers).map((each) => [each, String(formData.get(each) ?? "")] as const);
    const resume = {
      nodeFieldSelector,
      ...(values.length > 0 && { outputParameters: Object.fromEntries(values) }),
      ...(message !== "" && { message }),
    };
    setState({ busy: true });
    try {
      await apiRequest("POST", pathTo("actions", namespace, name), { action: "Resume", parameters: { resume } });
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };

  const [question, ...details] = (step.message ?? `${step.title} is waiting`).trim().split("\n");
  const where = `${job.label} › ${step.title}`;
  return (
    <section class="card gate" aria-label={`Gate ${where}`}>
      <div class="fields">
        <div>
          <h2>{question}</h2>
          <small>{where}</small>
        </div>
        {details.length > 0 && <p class="details">{details.join("\n").replace(/^\n+/, "")}</p>}
        <Deadline job={job} step={step} />
        {!isDefined && (
          <p class="dim">
            {isLoading
              ? "Loading the gate's values…"
              : "Could not read the gate's definition, so its values cannot be shown."}
          </p>
        )}
        <ApproverList step={step} approval={approval} />
        <Inputs title="Inputs of the run" inputs={Object.entries(inputs)} />
        {job.path !== job.id && (
          <Inputs title="Inputs of the called Workflow" inputs={Object.entries(job.owner.spec.inputs ?? {})} />
        )}
      </div>
      <GateReview job={job} jobs={jobs} summaries={summaries} isOpenByDefault={isFirst} isLoading={isLoading} />
      <div class="fields decision">
        <form id={formId} class="fields" onSubmit={open}>
          {Object.entries(answers).map(([outputName, { options, description, default: preset }]) => (
            <Field
              key={outputName}
              name={outputName}
              description={description}
              options={options}
              preset={preset ?? ""}
              required={preset === undefined}
            />
          ))}
        </form>
        {/* The comment is outside the form, so that Enter does not approve the gate while someone types a reason to reject it. */}
        {mayAct && (
          <label>
            Comment <small>optional, kept in the run's history</small>
            <input value={comment} maxLength={1024} onInput={({ currentTarget }) => setComment(currentTarget.value)} />
          </label>
        )}
        {mayAct && approval.denial !== undefined && <p class="dim">You cannot approve this gate: {approval.denial}.</p>}
        {state.error !== undefined && (
          <p class="notice bad" role="alert">
            {state.error}
          </p>
        )}
        {mayAct ? (
          <div class="buttons">
            <Actions
              run={job.owner}
              verbs={[
                rejectVerb(nodeFieldSelector),
                ...(isUnavailable && isApprover ? [approveWithDefaultsVerb(nodeFieldSelector)] : []),
              ]}
              subject={where}
              reason={message}
            />
            <button
              type="submit"
              form={formId}
              class="primary"
              disabled={state.busy || !isSettled || !isDefined || !isApprover}
            >
              {state.busy ? "Waiting for the result…" : "Approve"}
            </button>
          </div>
        ) : (
          <Denial namespace={namespace} />
        )}
      </div>
    </section>
  );
}

/** The buttons are also absent while the permissions are loading, which is not a denial. */
function Denial({ namespace }: { readonly namespace: string }) {
  if (useKnownPermissions(namespace)?.act !== false) return null;
  return (
    <p class="dim">
      You do not have permission to create WorkflowActions in {namespace}, so another user must open this gate.
    </p>
  );
}

function ApproverList({ step, approval: { approvers, isLoading } }: Pick<Props, "step" | "approval">) {
  if (!step.gate?.restricted) return <p>Approvers: anyone who can control this run</p>;
  if (approvers === undefined) return <p>Approvers: {isLoading ? "loading…" : "the list could not be read"}</p>;

  const { users = [], groups = [], excludeSubmitter } = approvers;
  const names = [...users, ...groups.map((group) => `group ${group}`)];
  return (
    <p>
      Approvers: {names.length > 0 ? <b>{names.join(", ")}</b> : "anyone who can control this run"}
      {excludeSubmitter && ", except the users who submitted the run or changed its inputs"}
    </p>
  );
}

/** Explains what happens if nobody approves a gate. */
function Deadline({ job: { timesOutAt }, step: { gate, chart, answers = {} } }: Pick<Props, "job" | "step">) {
  const { deadline, restricted, needsAnswer } = gate ?? {};
  if (timesOutAt < (parseTime(deadline) ?? Number.POSITIVE_INFINITY)) {
    return (
      <p>
        The job or the run times out on <At time={timestamp(timesOutAt)} withDate />. Approve this gate before then.
      </p>
    );
  }

  if (deadline === undefined) return null;

  const time = <At time={deadline} withDate />;
  const values = Object.values(answers);
  if (restricted || needsAnswer || values.some((value) => value.default === undefined)) {
    return <p>This gate fails on {time}, unless someone approves it.</p>;
  }

  // The outcome depends on the gate's values, which only its definition lists.
  if (chart !== "step-gate") return <p>This gate waits until {time}.</p>;

  return (
    <p>
      This gate opens automatically on {time}
      {values.length > 0 && ", using the default values"}.
    </p>
  );
}
