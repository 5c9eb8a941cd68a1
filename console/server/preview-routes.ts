import { type Static, Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { isFromArchive } from "#api/archive/api.ts";
import { workflowRuns } from "#api/resources.ts";
import { Closed, Text } from "#api/schema/contract.ts";
import { describeOutcome } from "#api/workflows/continuation.ts";
import { readArchivedFamily } from "#clients/archive-client.ts";
import { findContinuation } from "#clients/find-continuation.ts";
import { findRuns } from "#clients/workflow-history.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import type { Clock } from "#system/ports.ts";
import { readChangedTemplates, readRevision } from "#workflows/actions/changed-templates.ts";
import { previewRetry, previewSkip } from "#workflows/actions/preview-retry.ts";
import { readRetryTarget } from "#workflows/actions/read-retry-target.ts";
import { supersededRuns } from "#workflows/schedules/backfill.ts";
import { ContinuationResponse, PreviewRequest } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";

const maxTime = Date.parse("9999-12-31T23:59:59Z");

/** Adds the routes that predict the effect of a Retry or a Skip, without changing anything. */
export function addPreviewRoutes(app: FastifyInstance, callerOf: CallerOf, clock: Clock): void {
  addRoute(
    app,
    {
      method: "POST",
      url: "/api/action-preview/:namespace/:name",
      operationId: "previewAction",
      summary: "Describes the jobs that a Retry would run, or a Skip if `skip` is set",
      body: PreviewRequest,
      responses: {
        200: {
          description: "The effect of the action.",
          schema: Type.Object({ message: Text("The jobs and steps that would run.") }),
        },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      return { message: await previewAction(request.params, request.body, client, clock.now()) };
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/changed-templates/:namespace/:name",
      operationId: "listChangedTemplates",
      summary: "Lists the Workflows and Actions that have changed since a WorkflowRun started",
      responses: {
        200: { description: "The changed objects.", schema: Type.Array(Text("The kind and the name.")) },
      },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const run = await client.of(workflowRuns).get(request.params);
      const revision = isFromArchive(run)
        ? (await readArchivedFamily(client, run.metadata)).snapshot
        : await readRevision(client, run);
      return readChangedTemplates(client, run, revision);
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/continuation/:namespace/:name",
      operationId: "getContinuation",
      summary: "Finds the later run that has reused an unsuccessful WorkflowRun",
      responses: { 200: { description: "The later run, if there is one.", schema: ContinuationResponse } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const later = await findContinuation(await client.of(workflowRuns).get(request.params), client);
      if (later === undefined) return {};
      return { run: { name: later.metadata.name, uid: later.metadata.uid, outcome: describeOutcome(later) } };
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/superseded-runs/:namespace/:name",
      operationId: "listSupersededRuns",
      summary: "Lists the failed runs of a Workflow that have a later run for the same scheduled time",
      query: Closed({
        since: Type.Integer({
          description: "The earliest scheduled time to check, in milliseconds since the epoch.",
          minimum: 0,
          maximum: maxTime,
        }),
      }),
      responses: { 200: { description: "The superseded runs.", schema: Type.Array(Text("The UID of a run.")) } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { namespace, name } = request.params;
      const { runs } = await findRuns(name, request.query.since, { client, namespace });
      return supersededRuns(runs).map(({ metadata }) => metadata.uid);
    },
  );
}

/** Describes the effect of a Retry, or of a Skip if `skip` is set. @throws StatusError 409 if it would be rejected */
export async function previewAction(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  { retry = {}, skip }: Static<typeof PreviewRequest>,
  client: Client,
  now: number,
): Promise<string> {
  const target = await readRetryTarget(name, retry, { client, namespace });
  const result = skip ? previewSkip(target, skip, now) : previewRetry(target, retry, now);
  const { outcome, reason = "Conflict", message = "" } = result;
  if (outcome === "Failed") throw new StatusError(failure(409, reason, message));
  return message;
}
