import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import type { ReuseStatus } from "#api/kinds/workflow-reuse.ts";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { type FieldError, formatFieldError } from "#api/kubernetes/field-error.ts";
import { annotations } from "#api/labels.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { Resource, Text } from "#api/schema/contract.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { withTimeout } from "#sdk/cluster/wait.ts";
import type { ClientContext } from "#sdk/context.ts";
import { previewReuse } from "#sdk/workflows/preview-reuse.ts";
import { continuing } from "#sdk/workflows/reuse.ts";
import { hash8 } from "#util/hash.ts";
import { compileInputs, inputValues, roundingErrors, storedInput } from "#workflows/inputs/inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { confirmedParts, planChangedMessage, planChangedReason } from "../confirmed-plan.ts";
import { StartRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";

/** Adds the routes that start a Workflow with the inputs that the user typed, or with the results of an earlier run. */
export function addStartRoutes(
  app: FastifyInstance,
  callerOf: CallerOf,
  { clock, random }: Pick<ClientContext, "clock" | "random">,
): void {
  async function planOf(run: NewRun, reuse: string, client: Client): Promise<ReuseStatus> {
    const { namespace } = run.metadata;
    const earlier = await client.of(workflowRuns).get({ namespace, name: reuse });
    return withTimeout<ReuseStatus>(
      { timeoutSeconds: previewSeconds },
      clock,
      (signal) => previewReuse(run as WorkflowRun, earlier, { client, namespace, clock, random }, signal),
      () => Promise.reject(new StatusError(failure(504, "Timeout", slowPreview))),
    );
  }

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/start/:namespace/:name",
      operationId: "startWorkflow",
      summary: "Starts a Workflow",
      body: StartRequest,
      responses: {
        200: {
          description: "The WorkflowRun was created.",
          schema: Type.Object({ name: Text("The name of the WorkflowRun.") }),
        },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const run = await newRun(request.params, request.body, client);
      const { reuse, plan } = request.body;
      if (reuse !== undefined && plan !== undefined) {
        const current = await planOf(run, reuse, client);
        if (confirmedParts(current) !== plan)
          throw new StatusError(failure(409, planChangedReason, planChangedMessage));

        // Somebody can still deploy or push before the controller makes its plan.
        run.metadata.annotations = { [annotations.confirmedPlan]: hash8(current.jobs) };
      }

      const created = await client.of(workflowRuns).create(run, { fieldValidation: "Strict" });
      return { name: created.metadata.name };
    },
  );

  addRoute(
    app,
    {
      method: "POST",
      url: "/api/reuse-preview/:namespace/:name",
      operationId: "previewReuse",
      summary: "Plans a run that reuses an earlier run, without starting it",
      body: Type.Object({
        reuse: Type.Required(StartRequest).properties.reuse,
        inputs: StartRequest.properties.inputs,
      }),
      responses: { 200: { description: "The plan.", schema: Resource<ReuseStatus>("What `status.reuse` would be.") } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      return planOf(await newRun(request.params, request.body, client), request.body.reuse, client);
    },
  );
}

/** A plan can need a Pod that compares the sources. The dialog must not wait for a Pod that may never start. */
const previewSeconds = 30;

const slowPreview = `could not compare the sources within ${previewSeconds} seconds, so the plan is unknown`;

type NewRun = Awaited<ReturnType<typeof newRun>>;

/** Builds the run that a request starts. @throws StatusError if the request is invalid */
async function newRun(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  { inputs = {}, from, reuse }: StartRequest,
  client: Client,
) {
  if (from !== undefined && reuse !== undefined)
    throw new StatusError(failure(422, "Invalid", "from cannot be combined with reuse; set only one of them"));

  const { spec } = await client.of(workflows).get({ namespace, name });
  const readRun = (run: string) => client.of(workflowRuns).get({ namespace, name: run });
  const copied = { ...(from !== undefined && settingsOf(await readRun(from), name)), workflowRef: { name } };
  const settings = reuse === undefined ? copied : await continuing(copied, await readRun(reuse), spec, client);

  const given = { ...settings.inputs, ...inputs };
  const compiled = compileInputs(plainTriggers(spec).inputs, "spec.inputs");
  const read = inputValues(compiled.inputs, given, `Workflow ${name}`, "inputs");
  const rounded = roundingErrors(compiled.inputs, inputs, "inputs");
  if (!read.ok || rounded.length > 0) throw invalidInputs([...(read.ok ? [] : read.errors), ...rounded]);

  // Defaults are left to the cluster, which has the Workflow that is run.
  const inputEntries = Object.keys(given).map((input) => [input, storedInput(read.values[input])]);
  return {
    // The server generates the name.
    metadata: { namespace, generateName: `${name}-`, annotations: {} },
    spec: { ...settings, ...(inputEntries.length > 0 && { inputs: Object.fromEntries(inputEntries) }) },
  };
}

/** The causes let the page mark each field. */
function invalidInputs(errors: readonly FieldError[]): StatusError {
  const causes = errors.map(({ type, path, message, advice }) => ({
    reason: type,
    field: path,
    message: [`${message}.`, advice].filter(Boolean).join(" "),
  }));
  return new StatusError(failure(422, "Invalid", errors.map(formatFieldError).join("\n"), { causes }));
}

/**
 * Returns what a new run copies, such as the scheduled time and the commit. Without them, the run would process other
 * data.
 */
function settingsOf({ metadata, spec }: WorkflowRun, workflow: string): WorkflowRunSpec {
  if (spec.workflowRef?.name !== workflow) {
    throw new StatusError(failure(422, "Invalid", `from: ${metadata.name} is not a run of Workflow ${workflow}`));
  }

  if (spec.trial !== undefined) {
    const message = `from: ${metadata.name} is a trial; retry it, or run its file again`;
    throw new StatusError(failure(422, "Invalid", message));
  }

  const { inputs: _inputs, caller: _caller, suspend: _suspend, shutdown: _shutdown, reuse: _reuse, ...settings } = spec;
  return settings;
}
