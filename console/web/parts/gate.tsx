import { useId, useState } from "preact/hooks";
import { gateSelector } from "#sdk/workflows/gate-selector.ts";
import { errorMessage } from "#util/error-message.ts";
import { parseTime, timestamp } from "#util/time.ts";
import { ask, pathTo } from "../browser/api.ts";
import type { JobNode } from "../model/job-tree.ts";
import type { ShownStep } from "../model/steps.ts";
import { rejectVerb, resumeWithDefaultsVerb } from "../model/verbs.ts";
import { Actions } from "./actions.tsx";
import { Field } from "./field.tsx";
import { At } from "./time.tsx";

/** More gates than this are folded, so that a matrix of gates does not fill the page. */
const maxUnfolded = 4;

/** The gates that are waiting anywhere in a run, including those in called Workflows. */
export function Gates({ jobs, ...shared }: Omit<Props, "job" | "step"> & { readonly jobs: readonly JobNode[] }) {
  const gates = jobs.flatMap((job) =>
    job.steps
      .filter(({ phase }) => phase === "Suspended")
      .map((step) => <Gate key={`${job.path} ${step.path} ${step.startTime}`} job={job} step={step} {...shared} />),
  );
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
  readonly step: ShownStep;
  readonly mayAct: boolean;
  /** Whether the definitions of the jobs may still be on their way. */
  readonly isLoading: boolean;
}

function Gate({ job, step, mayAct, isLoading }: Props) {
  const { namespace = "", name } = job.owner.metadata;
  const { answers = {} } = step;
  const nodeFieldSelector = gateSelector(job.id, step);
  // Only the definition of the gate lists its values.
  const isDefined = step.chart === "step-gate";
  const isUnavailable = !isDefined && !isLoading;
  const formId = useId();
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  const open = async (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement);
    const values = Object.keys(answers).map((each) => [each, String(given.get(each) ?? "")] as const);
    const resume = { nodeFieldSelector, ...(values.length > 0 && { outputParameters: Object.fromEntries(values) }) };
    setState({ busy: true });
    try {
      await ask("POST", pathTo("actions", namespace, name), { action: "Resume", parameters: { resume } });
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };
  const where = `${job.label} › ${step.title}`;
  return (
    <section class="card gate fields" aria-label={`Gate ${where}`}>
      <div>
        <h2>{step.message ?? `${step.title} is waiting`}</h2>
        <small>{where}</small>
      </div>
      {isDefined ? (
        <Deadline job={job} step={step} />
      ) : (
        <p class="dim">
          {isLoading
            ? "Loading the gate's values…"
            : "Could not read the gate's definition, so its values cannot be shown."}
        </p>
      )}
      <form id={formId} class="fields" onSubmit={open}>
        {Object.entries(answers).map(([each, { options, description, default: preset }]) => (
          <Field
            key={each}
            name={each}
            description={description}
            options={options}
            preset={preset ?? ""}
            required={preset === undefined}
          />
        ))}
      </form>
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
              ...(isUnavailable ? [resumeWithDefaultsVerb(nodeFieldSelector)] : []),
            ]}
            subject={where}
          />
          <button type="submit" form={formId} class="primary" disabled={state.busy || !isDefined}>
            {state.busy ? "Waiting for the result…" : "Resume"}
          </button>
        </div>
      ) : (
        <p class="dim">
          You do not have permission to create WorkflowActions in {namespace}, so another user must open this gate.
        </p>
      )}
    </section>
  );
}

/** Explains what happens if nobody resumes a gate. */
function Deadline({ job: { timesOutAt }, step: { gate, answers = {} } }: Pick<Props, "job" | "step">) {
  const { deadline, restricted } = gate ?? {};
  if (timesOutAt < (parseTime(deadline) ?? Number.POSITIVE_INFINITY)) {
    return (
      <p>
        The job or the run times out on <At time={timestamp(timesOutAt)} withDate />. Resume this gate before then.
      </p>
    );
  }
  if (deadline === undefined) return null;
  const time = <At time={deadline} withDate />;
  const values = Object.values(answers);
  if (restricted || values.some((value) => value.default === undefined)) {
    return (
      <p>
        This gate fails on {time}, unless {restricted ? "an approver" : "someone"} resumes it.
      </p>
    );
  }
  return (
    <p>
      This gate opens automatically on {time}
      {values.length > 0 && ", using the default values"}.
    </p>
  );
}
