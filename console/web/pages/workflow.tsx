import { useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import { errorMessage } from "#api/error-message.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { StartRequest } from "#console/protocol.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { ask, pathTo } from "../browser/api.ts";
import { usePermissions } from "../live/rights.ts";
import { listPath, runPath, withQuery } from "../model/paths.ts";
import { DetailTabs } from "../parts/detail-tabs.tsx";
import { Field } from "../parts/field.tsx";
import { ObjectPage } from "../parts/object-page.tsx";

interface WorkflowPageProps {
  readonly namespace: string;
  readonly name: string;
}

/** One Workflow, with a form that starts it. */
export function WorkflowPage({ namespace, name }: WorkflowPageProps) {
  return (
    <ObjectPage<Workflow> resource="workflows" namespace={namespace} name={name}>
      {({ metadata, spec }) => (
        <>
          <h1>{name}</h1>
          <p class="facts">
            <span>{Object.keys(spec.jobs).join(", ")}</span>
            <a href={withQuery(listPath(namespace, "workflowruns"), { q: name })}>View runs</a>
          </p>
          <Start key={metadata.uid} namespace={namespace} name={name} inputs={plainTriggers(spec).inputs} />
          <DetailTabs
            resource="workflows"
            namespace={namespace}
            name={name}
            version={metadata.resourceVersion}
            charts={[]}
            commands={[
              `krt workflow run ${name} -n ${namespace} --follow`,
              `kubectl get workflow ${name} -n ${namespace} -o yaml`,
            ]}
          />
        </>
      )}
    </ObjectPage>
  );
}

type Inputs = NonNullable<Workflow["spec"]["inputs"]>;

function Start({ namespace, name, inputs = {} }: WorkflowPageProps & { readonly inputs: Inputs | undefined }) {
  const { route } = useLocation();
  const { start } = usePermissions(namespace);
  const [state, setState] = useState<{ readonly busy: boolean; readonly error?: string }>({ busy: false });
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const given = new FormData(event.currentTarget as HTMLFormElement);
    const texts = Object.entries(inputs).map(([input, { type }]) => {
      const value = given.get(input);
      return [input, type === "boolean" ? String(value !== null) : String(value ?? "")] as const;
    });
    const request: StartRequest = { inputs: Object.fromEntries(texts.filter(([, text]) => text !== "")) };
    setState({ busy: true });
    try {
      const started = await ask<{ name: string }>("POST", pathTo("start", namespace, name), request);
      route(runPath(namespace, started.name));
    } catch (error) {
      setState({ busy: false, error: errorMessage(error) });
    }
  };
  if (!start) return <p class="dim">You do not have permission to create WorkflowRuns in {namespace}.</p>;
  return (
    <form class="card fields start" onSubmit={submit} aria-label={`Start ${name}`}>
      {Object.entries(inputs).map(([input, spec]) => (
        <Input key={input} name={input} spec={spec} />
      ))}
      {state.error !== undefined && (
        <p class="notice bad" role="alert">
          {state.error}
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

function Input({ name, spec }: { readonly name: string; readonly spec: Inputs[string] }) {
  const { type = "string", description, options, required = false, default: preset } = spec;
  const text = preset === undefined || preset === null ? "" : String(preset);
  if (type !== "boolean") {
    return (
      <Field
        name={name}
        description={description}
        options={options}
        preset={text}
        required={required && text === ""}
        isNumber={type === "number"}
      />
    );
  }
  return (
    <label class="check">
      <input type="checkbox" name={name} defaultChecked={text === "true"} /> {name}{" "}
      {description !== undefined && <small>{description}</small>}
    </label>
  );
}
