import type { FastifyInstance, FastifyRequest } from "fastify";
import { functionsRoot, functionsVersion } from "#api/functions/api.ts";
import { groups } from "#extension-api/groups.ts";
import type { RequestHeaders } from "#extension-api/server/request-header.ts";
import type { Requester } from "#kube/requester.ts";
import type { KubeDeps } from "#kube/resource.ts";
import { AccessControl } from "#serving/access/access.ts";
import { failureSender } from "#serving/failures.ts";
import { defaultLimits, RequestLimiter } from "#serving/limits.ts";
import type { FunctionRouter } from "../router/router.ts";
import { addCallRoutes } from "../router/routes.ts";
import { isIdentityHeader, safeResponseHeaders } from "./headers.ts";

export interface FunctionApiDeps extends KubeDeps {
  readonly router: FunctionRouter;
  /** Returns the user that the API server has authenticated. */
  readonly requesterOf: (request: FastifyRequest) => Requester;
  /** Returns the current configuration of the aggregation layer. A local cluster has none. */
  readonly requestHeaders?: () => RequestHeaders;
}

/** The process also buffers logs, so bodies get less memory than in the gateway. */
const limits = { ...defaultLimits, allBodiesBytes: 64 * 1024 * 1024 };

const run = `${functionsRoot}/${functionsVersion}/namespaces/:namespace/runs/:name`;

/**
 * Returns a Fastify plugin that serves `functions.kruntimes.io`. The API server lets every authenticated user reach
 * `runs/proxy`, and the routes check `call` on the Run, as the gateway does. The API server itself authorizes `get` on
 * `runs/metrics`.
 */
export const functionApi = (deps: FunctionApiDeps) => async (api: FastifyInstance) => {
  const { client, clock, random, logger, router } = deps;
  for (const [path, document] of Object.entries(groups.functions.discovery)) api.get(path, () => document);
  api.get<{ Params: { namespace: string; name: string } }>(`${run}/metrics`, ({ params }) =>
    router.metrics.summary(params.namespace, params.name),
  );
  await api.register(async (calls) => {
    const limiter = new RequestLimiter(limits);
    calls.removeAllContentTypeParsers();
    const parsing = { parseAs: "buffer", bodyLimit: limits.bodyBytes } as const;
    calls.addContentTypeParser("*", parsing, (_request, body, done) => done(null, body));
    calls.setErrorHandler(failureSender("the extension API", limits, logger));
    calls.decorateRequest("requester");
    calls.addHook("onRequest", async (request, reply) => {
      request.requester = deps.requesterOf(request);
      if (reply.raw.destroyed) return reply.hijack();

      reply.raw.once("close", limiter.admit(request.requester.username, request.headers));
    });
    const access = new AccessControl({ transport: client.transport, clock });
    addCallRoutes(
      calls,
      `${run}/proxy`,
      { access, router, random },
      {
        isWithheld: (name) => isIdentityHeader(name, deps.requestHeaders?.()),
        responseHeaders: safeResponseHeaders,
      },
    );
  });
};
