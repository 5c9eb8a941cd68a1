/**
 * `npm run bench:functions` measures warm calls on a temporary local cluster. With `--kubernetes`, it measures cold calls on the
 * cluster of the current kubeconfig instead. That cluster needs a Runtime that has Python (`--runtime`, `--namespace`).
 */
import { parseArgs } from "node:util";
import { currentSearchContext, openConnection } from "#sdk/cluster/connection.ts";
import { measureColdCalls } from "./functions/cold.ts";
import { measureWarmCalls } from "./functions/warm.ts";

const { values } = parseArgs({
  options: {
    kubernetes: { type: "boolean" },
    namespace: { type: "string", default: "default" },
    runtime: { type: "string", default: "python" },
  },
});

if (values.kubernetes) {
  const connection = openConnection({}, currentSearchContext());
  await measureColdCalls(connection.client, values.namespace, values.runtime).finally(() => connection.close());
} else {
  await measureWarmCalls();
}
