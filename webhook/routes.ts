import type { FastifyInstance } from "fastify";
import { bodyOf } from "#process/buffering-server.ts";
import type { HttpResponse } from "#process/http-server.ts";
import { addRoute, type Route } from "#process/routes.ts";
import type { ReviewDeps } from "./check.ts";
import type { Handler, ReviewRequest } from "./handler.ts";
import { mutatingHandlers } from "./mutate.ts";

export function addReviewRoutes(server: FastifyInstance, validator: Handler, deps: ReviewDeps): void {
  function add(name: string, summary: string, handle: (request: ReviewRequest) => Promise<HttpResponse>): void {
    const route = {
      method: "POST",
      url: `/${name}`,
      operationId: name,
      summary,
      // The handlers parse the body, because they first check how much memory it would need.
      rawBody: { description: "An AdmissionReview with a request.", mediaType: "application/json" },
      responses: { 200: { description: "An AdmissionReview with a response.", mediaType: "application/json" } },
    } as const satisfies Route;
    addRoute(server, route, async (request, reply) => {
      const { status, type = "text/plain; charset=utf-8", body } = await handle({ body: bodyOf(request).toString() });
      return reply.code(status).type(type).send(body);
    });
  }

  const { submitter, trim, reuse } = mutatingHandlers(deps);
  add("validate", "Validates an object", (request) => validator.handle(request));
  add("submitter", "Records who submitted an object", submitter);
  add("trim", "Records the submitter, removes managedFields, and isolates a task that names /tmp", trim);
  add("reuse", "Gives a WorkflowRun the inputs of the run that it reuses", reuse);
}
