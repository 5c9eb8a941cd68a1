import { agentResultsPath, maxResultsRequestBytes, type ResultsRequest } from "#api/batches/results-api.ts";
import type { AgentAddOn } from "#runtime/agent/add-on.ts";
import { chunkMode } from "./agent/chunk-mode.ts";
import { readResults } from "./agent/read-results.ts";

export default {
  createMode: (context, attempt, workers) =>
    attempt.run.spec.mode?.task?.chunk && chunkMode({ ...context, workers }, attempt),
  storeRoutes: (requireFiles) => ({
    [agentResultsPath]: {
      maxBytes: maxResultsRequestBytes,
      async handle(store, request: ResultsRequest, clock) {
        if (request.jobFiles !== undefined) await requireFiles?.(request.jobFiles);
        return readResults(store, request, clock);
      },
    },
  }),
} satisfies AgentAddOn;
