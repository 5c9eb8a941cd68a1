import type { LocalInstance } from "#add-ons/local.ts";
import type { AgentLink } from "#agent-link/port.ts";
import { logsRoot } from "#api/logs/api.ts";
import type { Extensions } from "#apiserver/extensions.ts";
import { keptLogs } from "#extension-api/kept-logs/kept-logs.ts";
import { createLogRoute } from "#extension-api/logs/route.ts";
import { createLogService } from "#extension-api/logs/service.ts";
import { watchedRuns } from "#extension-api/logs/watched-runs.ts";
import type { KubeDeps } from "#kube/resource.ts";
import type { NodeLayout } from "../node/layout.ts";
import type { PodLogs } from "../node/pod-logs.ts";
import { fileLogs } from "./file-logs.ts";
import { systemLogFiles } from "./log-file.ts";

/** Serves the logs API of a local cluster from the node's files, with the same routes as on Kubernetes. */
export function localLogs(
  deps: KubeDeps & {
    readonly layout: NodeLayout;
    readonly logs: PodLogs;
    readonly link: AgentLink;
    readonly addOns: readonly LocalInstance[];
  },
): Extensions {
  const logs = fileLogs({ ...deps, files: systemLogFiles });
  return {
    [logsRoot]: createLogRoute(
      createLogService({
        clock: deps.clock,
        runs: deps.addOns.reduce((runs, addOn) => addOn.extendRuns?.(runs) ?? runs, watchedRuns(deps)),
        logs,
        kept: keptLogs(deps),
      }),
    ),
  };
}
