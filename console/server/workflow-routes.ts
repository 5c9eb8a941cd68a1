import type { FastifyInstance } from "fastify";
import { workflows } from "#api/resources.ts";
import type { Clock } from "#kube/ports.ts";
import { addRoute } from "#process/routes.ts";
import { buildGraph } from "#workflows/graph.ts";
import { plainJobs } from "#workflows/plain/jobs.ts";
import { upcomingTimes } from "#workflows/upcoming.ts";
import { WorkflowOutline } from "../schemas.ts";
import type { CallerOf } from "./authentication.ts";

const upcomingCount = 5;

/** Adds the route for a Workflow's graph and schedule. The server computes both, so that the page does not need the compiler. */
export function addWorkflowRoutes(app: FastifyInstance, callerOf: CallerOf, clock: Clock): void {
  addRoute(
    app,
    {
      method: "GET",
      url: "/api/workflows/:namespace/:name",
      operationId: "getWorkflowOutline",
      summary: "Returns the graph and the schedule of a Workflow",
      responses: { 200: { description: "The outline.", schema: WorkflowOutline } },
    },
    async (request) => {
      const { client } = await callerOf(request);
      const { spec } = await client.of(workflows).get(request.params);
      const { order, needs } = buildGraph(plainJobs({ jobs: spec.jobs }), "spec.jobs").graph;
      // Jobs in a dependency cycle have no order, but they are still part of the Workflow.
      const jobs = [...new Set([...order, ...Object.keys(spec.jobs)])].map((id) => {
        const { uses, batch, strategy, steps = [] } = spec.jobs[id] ?? {};
        const stepCount = `${steps.length} ${steps.length === 1 ? "step" : "steps"}`;
        const work = batch ? "runs a Batch" : uses === undefined ? stepCount : `calls ${uses}`;
        return { id, needs: needs.get(id) ?? [], detail: strategy?.matrix === undefined ? work : `matrix, ${work}` };
      });
      const upcoming = upcomingTimes(spec, clock.now(), upcomingCount).map((time) => new Date(time).toISOString());
      return { jobs, upcoming };
    },
  );
}
