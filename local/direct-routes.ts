/** Serves the extension APIs that stream bytes, with the same Fastify routes as on Kubernetes. */
import Fastify from "fastify";
import { artifactsRoot } from "#api/artifacts/download-api.ts";
import { functionsRoot } from "#api/functions/api.ts";
import type { DirectHandler } from "#apiserver/http/listener.ts";
import { artifactApi } from "#extension-api/artifacts/routes.ts";
import { type FunctionApiDeps, functionApi } from "#extension-api/functions/routes.ts";
import { statusErrorOf } from "#extension-api/logs/errors.ts";
import type { StoreAgentDeps } from "#extension-api/store-agents.ts";
import { failure } from "#kube/transport.ts";
import { tokenUser } from "./identities.ts";

export async function directRoutes(
  deps: StoreAgentDeps & Omit<FunctionApiDeps, "requesterOf">,
): Promise<DirectHandler> {
  const routes = Fastify({
    exposeHeadRoutes: false,
    routerOptions: { maxParamLength: 512, ignoreTrailingSlash: true },
  });
  routes.setNotFoundHandler(({ method, url }, reply) =>
    reply.code(404).send(failure(404, "NotFound", `there is no ${method} ${url.split("?")[0]}`)),
  );
  routes.setErrorHandler((thrown: unknown, _request, reply) => {
    const { code, status, retryAfterSeconds } = statusErrorOf(thrown);
    if (retryAfterSeconds !== undefined) reply.header("retry-after", Math.ceil(retryAfterSeconds));
    return reply.code(code).send(status);
  });
  routes.register(functionApi({ ...deps, requesterOf: () => tokenUser }));
  routes.register(artifactApi({ ...deps, userOf: () => undefined }));
  await routes.ready();

  return (request, response) => {
    // The API server rejects requests that use impersonation.
    const isImpersonating = Object.keys(request.headers).some((name) => name.startsWith("impersonate-"));
    const isServed = [functionsRoot, artifactsRoot].some((root) => request.url?.startsWith(`${root}/`));
    if (!isServed || isImpersonating) return false;

    routes.routing(request, response);
    return true;
  };
}
