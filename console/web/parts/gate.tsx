import { useState } from "preact/hooks";
import { errorMessage } from "#api/error-message.ts";
import type { PlannedStep } from "#console/protocol.ts";
import { ask, pathTo } from "../browser/api.ts";
import { usePermissions } from "../live/rights.ts";
import type { ShownStep } from "../model/steps.ts";
import { Field } from "./field.tsx";
import { At } from "./time.tsx";

interface Props {
  readonly namespace: string;
  readonly name: string;
  readonly job: string;
  readonly step: ShownStep;
  readonly answers: PlannedStep["answers"];
}

/** A gate that waits: what it asks, and the answer of those who may give one. */
export function Gate({ namespace, name, job, step, answers = {} }: Props) {
  const { act } = usePermissions(namespace);
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  const open = async (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement);
    const values = Object.keys(answers).map((each) => [each, String(given.get(each) ?? "")] as const);
    const outputParameters = Object.fromEntries(
      values.filter(([each, value]) => value !== "" || answers[each]?.default !== undefined),
    );
    const resume = {
      nodeFieldSelector: `name=${job}/${step.name}`,
      ...(Object.keys(outputParameters).length > 0 && { outputParameters }),
    };
    setState({ busy: true });
    try {
      await ask("POST", pathTo("actions", namespace, name), { action: "Resume", parameters: { resume } });
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };
  return (
    <form class="card gate fields" onSubmit={open} aria-label={`Gate ${step.name}`}>
      <h3>{step.message ?? `${step.name} is waiting`}</h3>
      {step.gate?.deadline !== undefined && (
        <p class="dim">
          This gate opens automatically at <At time={step.gate.deadline} />, using the default values.
        </p>
      )}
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
      {state.error !== undefined && (
        <p class="notice bad" role="alert">
          {state.error}
        </p>
      )}
      {act ? (
        <div class="buttons">
          <button type="submit" class="primary" disabled={state.busy}>
            {state.busy ? "Waiting for the result…" : "Resume"}
          </button>
        </div>
      ) : (
        <p class="dim">
          You do not have permission to create WorkflowActions in {namespace}, so another user must open this gate.
        </p>
      )}
    </form>
  );
}
