import type { AgentAddOn } from "#runtime/agent/add-on.ts";
import { serveCall } from "#runtime/agent/functions/call-route.ts";
import { functionMode, functionOf } from "#runtime/agent/functions/create.ts";

export default {
  createMode(context, attempt, workers) {
    const mode = attempt.run.spec.mode?.function;
    return mode && functionMode(context, attempt, mode, workers);
  },
  serveRequest: (request, response, find) => serveCall(request, response, (uid) => functionOf(find(uid))),
} satisfies AgentAddOn;
