import { resultsPath, resultsRoot } from "#api/batches/results-api.ts";
import { groups } from "#extension-api/groups.ts";
import type { LocalAddOn } from "../local.ts";
import { relayResults } from "./routes/relay.ts";

export default (async ({ clientWithArchive: client, clock, link }) => ({
  apis: {
    [resultsRoot]: {
      method: "GET",
      discovery: groups.results.discovery,
      path: new RegExp(`^${resultsPath("([a-z0-9-]+)", "([a-z0-9.-]+)")}$`),
      handle: (batch, { query: { timeout: _, ...query } = {} }) => relayResults({ client, clock, link }, batch, query),
    },
  },
})) satisfies LocalAddOn;
