import { useRef } from "preact/hooks";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { useObject } from "../live/objects.ts";
import { Field } from "./field.tsx";

/** Distinguishes the inputs from the dialog's other fields. */
const prefix = "inputs.";

/** Returns the values that the user has entered. An empty field leaves its input alone. */
export const enteredInputs = (form: FormData): Record<string, string> =>
  Object.fromEntries(
    [...form].flatMap(([name, value]) => (value === "" ? [] : [[name.slice(prefix.length), String(value)]])),
  );

interface Props {
  readonly run: WorkflowRun;
  /** Why the server has rejected values, by the name of the input. */
  readonly errors: ReadonlyMap<string, string>;
}

/** Asks for the inputs that a continuing run cannot inherit. */
export function ContinueInputs({ run: { metadata, spec, status }, errors }: Props) {
  const { namespace = "" } = metadata;
  const { object } = useObject<Workflow>({ resource: "workflows", namespace, name: spec.workflowRef?.name ?? "" });
  // A field stays after its value has been corrected.
  const { current: rejected } = useRef(new Set<string>());
  for (const name of errors.keys()) rejected.add(name);
  if (object === undefined) return <p class="field-error">{[...errors.values()].join(" ")}</p>;

  const { inputs } = plainTriggers(object.spec);
  const given = status?.inputs ?? spec.inputs ?? {};
  // Any input without a value can be the new name of an input that is no longer declared.
  const mayBeRenamed = Object.keys(given).some((name) => !Object.hasOwn(inputs, name));
  const asked = Object.entries(inputs).filter(
    ([name]) => rejected.has(name) || (mayBeRenamed && !Object.hasOwn(given, name)),
  );
  return (
    <>
      {asked.map(([name, { type, description, options, default: fallback }]) =>
        type === "artifact" ? (
          errors.has(name) && (
            <p key={name} class="notice bad" role="alert">
              {name}: {errors.get(name)} The console cannot upload files, so use{" "}
              <code>
                krt workflow run --reuse {metadata.name} -n {namespace} --upload {name}=PATH
              </code>
            </p>
          )
        ) : (
          <Field
            key={name}
            name={prefix + name}
            label={name}
            description={[description, fallback !== undefined && `(default: ${fallback})`].filter(Boolean).join(" ")}
            options={type === "boolean" ? ["true", "false"] : options}
            preset=""
            isNumber={type === "number"}
            error={errors.get(name)}
          />
        ),
      )}
    </>
  );
}
