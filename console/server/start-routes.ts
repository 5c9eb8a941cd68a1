import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import type { WorkflowRun, WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { formatFieldError } from "#api/kubernetes/field-error.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { Text } from "#api/schema/contract.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { continuing } from "#sdk/workflows/reuse.ts";
import { compileInputs, inputValues } from "#workflows/inputs/inputs.ts";
import { plainTriggers } from "#workflows/plain/triggers.ts";
import { StartRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";

/** Adds the route that starts a Workflow with the inputs that the user typed. */
export function addStartRoutes(app: FastifyInstance, callerOf: CallerOf): void {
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
      const { namespace, name } = request.params;
      const { inputs = {}, from, reuse } = request.body;
      if (from !== undefined && reuse !== undefined)
        throw new StatusError(failure(422, "Invalid", "from cannot be combined with reuse; set only one of them"));

      const { spec } = await client.of(workflows).get({ namespace, name });
      const readRun = (run: string) => client.of(workflowRuns).get({ namespace, name: run });
      const copied = { ...(from !== undefined && settingsOf(await readRun(from), name)), workflowRef: { name } };
      const settings = reuse === undefined ? copied : continuing(copied, await readRun(reuse), spec);

      const given = { ...settings.inputs, ...inputs };
      const compiled = compileInputs(plainTriggers(spec).inputs, "spec.inputs");
      const read = inputValues(compiled.inputs, given, `Workflow ${name}`, "inputs");
      if (!read.ok) {
        throw new StatusError(failure(422, "Invalid", read.errors.map(formatFieldError).join("\n")));
      }
      // Defaults are left to the cluster, which has the Workflow that is run.
      const inputEntries = Object.keys(given).map((input) => [input, read.values[input]]);
      const created = await client.of(workflowRuns).create(
        {
          // The server generates the name.
          metadata: { namespace, generateName: `${name}-` },
          spec: {
            ...settings,
            ...(inputEntries.length > 0 && { inputs: Object.fromEntries(inputEntries) }),
          },
        },
        { fieldValidation: "Strict" },
      );
      return { name: created.metadata.name };
    },
  );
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
