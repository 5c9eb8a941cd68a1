import { resultsPath, resultsRoot } from "#api/batches/results-api.ts";
import { methodNotAllowed, noSuchResource } from "#apiserver/errors.ts";
import type { Extensions } from "#apiserver/extensions.ts";
import { groups } from "#extension-api/groups.ts";
import { relayResults } from "#extension-api/results/relay.ts";
import type { StoreAgentDeps } from "#extension-api/store-agents.ts";

const form = new RegExp(`^${resultsPath("([a-z0-9-]+)", "([a-z0-9.-]+)")}$`);

/** Serves the Results API of a local cluster, with the same routes as on Kubernetes. */
export function localResults(deps: StoreAgentDeps): Extensions {
  const reject = () => Promise.reject(methodNotAllowed());
  return {
    [resultsRoot]: {
      async handle({ method, path, query: { timeout: _, ...query } = {} }) {
        if (method !== "GET") return reject();

        const document = groups.results.discovery[path.replace(/\/$/, "")];
        if (document !== undefined) return document;

        const [, namespace, name] = form.exec(path) ?? [];
        if (namespace === undefined || name === undefined) throw noSuchResource("");
        return relayResults(deps, { namespace, name }, query);
      },
      watch: reject,
      lines: reject,
    },
  };
}
