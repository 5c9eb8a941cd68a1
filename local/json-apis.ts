import type { LocalApi } from "#add-ons/local.ts";
import { uploadsRoot, uploadsVersion } from "#api/artifacts/upload-api.ts";
import { methodNotAllowed, noSuchResource } from "#apiserver/errors.ts";
import type { Extension } from "#apiserver/extensions.ts";
import { groups } from "#extension-api/groups.ts";
import type { StoreAgentDeps } from "#extension-api/store-agents.ts";
import { relayUpload } from "#extension-api/uploads/relay.ts";

/** Serves an API group of a local cluster, with the same route as on Kubernetes. */
export function serveJsonApi(api: LocalApi): Extension {
  const reject = () => Promise.reject(methodNotAllowed());
  return {
    async handle(request) {
      const document = api.discovery[request.path.replace(/\/$/, "")];
      if (document !== undefined) return request.method === "GET" ? document : reject();

      const [, namespace, name, ...otherGroups] = api.path.exec(request.path) ?? [];
      if (namespace === undefined || name === undefined) throw noSuchResource("");
      return request.method === api.method ? api.handle({ namespace, name }, request, otherGroups) : reject();
    },
    watch: reject,
    lines: reject,
  };
}

export const uploadApi = (deps: StoreAgentDeps): LocalApi => ({
  method: "POST",
  discovery: groups.uploads.discovery,
  path: new RegExp(`^${uploadsRoot}/${uploadsVersion}/namespaces/([a-z0-9-]+)/runtimes/([a-z0-9.-]+)/upload$`),
  handle: (runtime, { body }) => relayUpload(deps, runtime, body),
});
