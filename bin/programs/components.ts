/** Loaded on demand, because the executor has no add-ons. */
const addOns = () => import("../../add-ons/index.ts");

/** The server components, keyed by the name that `kruntimes` accepts. Each component is loaded only when it starts. */
export const components: Readonly<Record<string, (args: readonly string[]) => Promise<void>>> = {
  scheduler: async (args) => (await import("../../controllers/scheduler/main.ts")).main(args),
  controller: async (args) => {
    const { loadAddOns, loadDialects } = await addOns();
    await loadDialects();
    return (await import("../../controllers/main.ts")).main(args, await loadAddOns("controller"));
  },
  webhook: async (args) => {
    const { loadAddOns, loadDialects } = await addOns();
    await loadDialects();
    return (await import("../../webhook/main.ts")).main(args, await loadAddOns("webhook"));
  },
  console: async (args) => (await import("../../console/server/main.ts")).main(args),
  "run-extension-api": async (args) => {
    const { loadAddOns } = await addOns();
    return (await import("../../extension-api/server/main.ts")).main(args, await loadAddOns("extension-api"));
  },
  gateway: async (args) => {
    const { loadAddOns } = await addOns();
    return (await import("../../gateway/main.ts")).main(args, await loadAddOns("gateway"));
  },
  receiver: async (args) => (await import("../../gateway/webhooks/main.ts")).main(args),
  agent: async (args) => {
    // The cluster has exited, so there is no reason to drain.
    whenParentEnds(() => process.exit(1));
    return (await import("./agent.ts")).start(args);
  },
  executor: async (args) => {
    // Behave like a stopping container, which ends its programs before the process exits.
    whenParentEnds(() => process.kill(process.pid, "SIGTERM"));
    return (await import("../../runtime/executor/command.ts")).main(args);
  },
  "github-step": async (args) => {
    const [main] = await (await addOns()).loadAddOns("github-step");
    if (main === undefined) throw new Error("cannot run the step, because the GitHub add-on is not registered");
    return main(args);
  },
  "restore-archive": async (args) => (await import("../../controllers/archive/restore-command.ts")).main(args),
  inject: async (args) => (await import("../../runtime/injector/main.ts")).main(args),
};

/**
 * A process in a local cluster has an open channel to the cluster, so it exits whenever the cluster exits, for any
 * reason.
 */
function whenParentEnds(end: () => void): void {
  process.once("disconnect", end);
  process.channel?.unref();
}
