import { Type } from "@sinclair/typebox";
import type { FastifyInstance } from "fastify";
import { LogReport } from "#api/gateway/logs.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { createLogs } from "#sdk/logs/logs.ts";
import { readLogReport } from "#sdk/workflows/read-report.ts";
import type { Clock, Random } from "#system/ports.ts";
import type { CallerOf } from "./authentication.ts";
import type { UserLimits } from "./user-limits.ts";

/** How long the server reads a log for one report, in milliseconds. */
const timeoutMs = 60_000;

interface Deps {
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: UserLimits;
}

/** Serves the annotations, errors and summary of a step, so that the page does not have to download every log. */
export function addReportRoutes(app: FastifyInstance, callerOf: CallerOf, { clock, random, limits }: Deps): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/report/:namespace/:runName/:attempt",
      operationId: "getLogReport",
      summary: "Returns the annotations, errors and summary in the log of a step",
      params: Type.Object({
        attempt: Type.String({ pattern: "^[1-9][0-9]{0,5}$", "x-expected": "a positive number" }),
      }),
      responses: { 200: { description: "The report.", schema: LogReport } },
    },
    async (request, reply) => {
      const caller = await callerOf(request);
      const { namespace, runName, attempt } = request.params;
      limits.hold("stream", caller, reply.raw);
      const reading = new AbortController();
      const cancelTimer = clock.after(timeoutMs, () => reading.abort());
      reply.raw.once("close", () => reading.abort());
      const logs = createLogs({ transport: caller.client.transport, clock, random, onAwaitingAgent() {} });
      const reportRequest = { namespace, runName, attempt: Number(attempt) };
      const report = await readLogReport(logs, reportRequest, reading.signal).finally(cancelTimer);
      if (!reading.signal.aborted) return report;
      throw new StatusError(failure(504, "Timeout", `could not read the log within ${timeoutMs / 1000} seconds`));
    },
  );
}
