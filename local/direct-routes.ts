/** Serves the extension APIs that stream bytes, with the same Fastify routes as on Kubernetes. */
import Fastify, { type FastifyPluginAsync } from "fastify";
import type { DirectHandler } from "#apiserver/http/listener.ts";
import { statusErrorOf } from "#extension-api/logs/errors.ts";
import { failure } from "#kube/transport.ts";

/** @param apis the plugins, by the path prefix of their API group */
export async function directRoutes(apis: Readonly<Record<string, FastifyPluginAsync>>): Promise<DirectHandler> {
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
  for (const api of Object.values(apis)) routes.register(api);
  await routes.ready();

  return (request, response) => {
    // The API server rejects requests that use impersonation.
    const isImpersonating = Object.keys(request.headers).some((name) => name.startsWith("impersonate-"));
    const isServed = Object.keys(apis).some((root) => request.url?.startsWith(`${root}/`));
    if (!isServed || isImpersonating) return false;

    routes.routing(request, response);
    return true;
  };
}
