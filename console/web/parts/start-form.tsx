import { useEffect, useRef, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { StartRequest } from "#console/protocol.ts";
import { errorMessage } from "#util/error-message.ts";
import { truthWords } from "#workflows/compile/yaml-words.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { apiRequest, inputErrors, pathTo } from "../browser/api.ts";
import { useKnownPermissions } from "../live/permissions.ts";
import { runPath } from "../model/paths.ts";
import { inputText } from "../model/titles.ts";
import { Field } from "./field.tsx";

type Inputs = NonNullable<Workflow["spec"]["inputs"]>;

interface Props {
  readonly workflow: Workflow;
  /** The run to repeat, and the values of its inputs. */
  readonly earlier?: { readonly from: string; readonly values: Readonly<Record<string, unknown>> };
}

/** A form that starts a Workflow with exactly the values that it shows. */
export function StartForm({ workflow, earlier }: Props) {
  const { namespace = "", name } = workflow.metadata;
  const { inputs } = plainTriggers(workflow.spec);
  // These inputs override the contexts of a GitHub workflow. Most runs need none of them.
  const overrides = Object.keys(workflow.spec.github?.overrides ?? {});
  const values = new Map(Object.entries(earlier?.values ?? {}));
  const { route } = useLocation();
  const permissions = useKnownPermissions(namespace);
  const form = useRef<HTMLFormElement>(null);
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: unknown }>({ busy: false });
  const errors = inputErrors(state.error);
  const isMarked = (input: string) => Object.hasOwn(inputs, input) && isTyped(inputs[input]);
  const isExplained = errors.size > 0 && errors.keys().every(isMarked);
  useEffect(() => form.current?.querySelector<HTMLElement>("[aria-invalid]")?.focus(), [state]);
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const formData = new FormData(event.currentTarget as HTMLFormElement);
    const texts = Object.entries(inputs).map(([input, { type }]) => {
      if (type === "artifact") return [input, values.get(input) ?? ""] as const;

      const value = formData.get(input);
      return [input, type === "boolean" ? String(value !== null) : String(value ?? "")] as const;
    });
    // Omitting an input would select its default, so an emptied field is sent as an empty string.
    const sent = texts.filter(([input, text]) =>
      overrides.includes(input) ? text !== presetOf(inputs[input]) : text !== "" || presetOf(inputs[input]) !== "",
    );
    const request: StartRequest = { inputs: Object.fromEntries(sent), ...(earlier && { from: earlier.from }) };
    setState({ busy: true });
    try {
      const started = await apiRequest<{ name: string }>("POST", pathTo("start", namespace, name), request);
      route(runPath(namespace, started.name));
    } catch (error) {
      setState({ busy: false, error });
    }
  };

  if (permissions === undefined) return null;
  if (!permissions.start) {
    return <p class="dim">You do not have permission to create WorkflowRuns in {namespace}.</p>;
  }

  const needed = Object.entries(inputs).filter(([, spec]) => spec.required && spec.default === undefined);
  const command = (upload?: string) =>
    [
      `krt workflow run ${name} -n ${namespace}`,
      ...needed.map(([input, { type }]) => (type === "artifact" ? `--upload ${input}=PATH` : `--set ${input}=VALUE`)),
      ...(upload === undefined || needed.some(([input]) => input === upload) ? [] : [`--upload ${upload}=PATH`]),
    ].join(" ");
  if (needed.some(([input, { type }]) => type === "artifact" && !values.has(input))) {
    return (
      <p class="card start">
        This Workflow needs files, which the console cannot upload. To start it, run <code>{command()}</code>
      </p>
    );
  }

  const fields = (areOverrides: boolean) =>
    Object.entries(inputs)
      .filter(([input]) => overrides.includes(input) === areOverrides)
      .map(([input, spec]) => (
        <Input
          key={input}
          name={input}
          spec={spec}
          text={inputText(values.get(input) ?? presetOf(spec))}
          error={errors.get(input)}
          uploadCommand={command(input)}
        />
      ));
  return (
    <form ref={form} class="card fields start" onSubmit={submit} aria-label={`Start ${name}`}>
      {fields(false)}
      {overrides.length > 0 && (
        <details open={overrides.some((input) => values.has(input) || errors.has(input))}>
          <summary>Override the GitHub context ({overrides.length})</summary>
          <div class="fields">{fields(true)}</div>
        </details>
      )}
      {state.error !== undefined && !isExplained && (
        <p class="notice bad" role="alert">
          {errorMessage(state.error)}
        </p>
      )}
      <div class="buttons">
        <button type="submit" class="primary" disabled={state.busy}>
          Run {name}
        </button>
      </div>
    </form>
  );
}

const presetOf = (spec: Inputs[string] | undefined) => String(spec?.default ?? "");

/** Whether an input has a field that can show an error. */
const isTyped = (spec: Inputs[string] | undefined) => spec?.type !== "artifact" && spec?.type !== "boolean";

interface InputProps {
  readonly name: string;
  readonly text: string;
  readonly spec: Inputs[string];
  readonly error: string | undefined;
  readonly uploadCommand: string;
}

function Input({ name, spec, text, error, uploadCommand }: InputProps) {
  const { type = "string", description, options, required = false } = spec;
  if (type === "artifact") {
    return (
      <div>
        {name} <small>{description}</small>
        <div class="dim">
          {text !== "" && `The run uses ${text} again. `}To upload files, run <code>{uploadCommand}</code>
        </div>
      </div>
    );
  }

  if (type !== "boolean") {
    // A choice cannot be empty, and a number can be empty only if it has no default to fall back on.
    const needsValue = required || type === "choice" || (type === "number" && presetOf(spec) !== "");
    return (
      <Field
        name={name}
        description={description}
        options={options}
        preset={text}
        required={needsValue}
        isNumber={type === "number"}
        error={error}
      />
    );
  }

  const isChecked = text === "true" || truthWords.get("true")?.includes(text.toLowerCase()) === true;
  return (
    <label class="check">
      <input type="checkbox" name={name} defaultChecked={isChecked} /> {name}{" "}
      {description !== undefined && <small>{description}</small>}
    </label>
  );
}
