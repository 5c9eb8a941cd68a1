import { archiveFromEnv } from "#archive/from-env.ts";
import { namespaces } from "#kube/builtin.ts";
import { runComponent } from "#process/component.ts";
import { seconds } from "#process/registry.ts";
import { shutdownSignal } from "#process/signals.ts";
import { createLogger, systemClock, systemRandom } from "#system/adapters.ts";
import { untilAborted } from "#util/aborted.ts";
import type { ControllerAddOn } from "./add-on.ts";
import { controllerExposition } from "./exposition.ts";
import { parseFlags } from "./flags.ts";
import { createControllers } from "./index.ts";
import { runMetrics } from "./run-metrics.ts";
import { createTally } from "./tally.ts";
import { workflowMetrics } from "./workflow-metrics.ts";

/** `kruntimes controller` reconciles the objects that users create into the Pods that run them. */
export async function main(args: readonly string[], addOns: readonly ControllerAddOn[]): Promise<void> {
  const flags = parseFlags(args, process.env);
  const logger = createLogger("controller", flags.component.logLevel);
  const wasStopRequested = await runComponent({
    name: "controller",
    flags: flags.component,
    env: process.env,
    clock: systemClock,
    random: systemRandom,
    logger,
    shutdown: shutdownSignal(logger),
    async work({ signal, started, showMetrics, ...deps }) {
      // This namespace's UID identifies the cluster. It marks the cluster's artifacts in a store that other clusters
      // may share.
      const system = await deps.client.of(namespaces).get({ name: "kube-system" }, signal);
      const archive = await archiveFromEnv(process.env);
      const tally = createTally();
      const passes = seconds("kruntimes_controller_reconcile_seconds", "Duration of a reconcile pass.", "controller");
      const controllers = createControllers(
        { ...deps, archive, tally, onPass: (controller, ms) => passes.observe({ controller }, ms / 1000) },
        {
          addOns,
          pool: { ...flags.pool, clusterUid: system.metadata.uid },
          workflow: { workspaceTtlSeconds: flags.workspaceTtlSeconds },
          actions: { ttlSeconds: flags.actionTtlSeconds },
          archive: flags.archive,
          retention: flags.retention,
        },
      );
      for (const { name } of controllers.all) passes.zero({ controller: name });
      try {
        await controllers.start(signal);
      } catch (error) {
        if (!signal.aborted) throw error;
      }

      const collectRunMetrics = runMetrics(controllers.informers, deps.clock);
      showMetrics(() => [
        ...controllerExposition(controllers.all, tally),
        passes,
        ...collectRunMetrics(),
        ...workflowMetrics(controllers.informers, deps.clock.now()),
        ...controllers.archiver.metrics(),
      ]);
      const { tracingEndpoint } = flags;
      const tracing =
        tracingEndpoint === undefined
          ? undefined
          : (await import("./tracing/export.ts")).traceWorkflows(controllers.informers, tracingEndpoint, logger);
      started();
      await untilAborted(signal);
      await controllers.stop();
      await tracing?.stop();
    },
  });
  process.exit(wasStopRequested ? 0 : 1);
}
