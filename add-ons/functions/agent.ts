import type { AgentAddOn } from "#runtime/agent/add-on.ts";
import { serveCall } from "./agent/call-route.ts";
import { functionMode, functionOf } from "./agent/create.ts";

export default {
  createMode(context, attempt, workers) {
    const mode = attempt.run.spec.mode?.function;
    return mode && functionMode(context, attempt, mode, workers);
  },
  serveRequest: (request, response, find) => serveCall(request, response, (uid) => functionOf(find(uid))),
} satisfies AgentAddOn;
