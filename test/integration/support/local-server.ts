/**
 * Runs a local cluster in a separate process, for tests that kill or measure it (`node local-server.ts DIRECTORY`). It
 * notifies its parent when it is serving, and reports its resource usage on request.
 */

import { startCluster } from "#local/cluster.ts";
import { silentLogger, systemClock, systemRandom } from "#system/adapters.ts";
import { componentEntry } from "./entry.ts";

const cluster = await startCluster({
  stateDirectory: process.argv[2] ?? "",
  storage: "sqlite",
  entry: componentEntry(),
  clock: systemClock,
  random: systemRandom,
  logger: silentLogger,
});

const usage = () => {
  const { user, system } = process.cpuUsage();
  return { cpuMs: (user + system) / 1000, rssBytes: process.memoryUsage.rss() };
};

process.on("message", (message) => {
  if (message === "usage") process.send?.({ usage: usage() });
  if (message === "stop") void cluster.stop().then(() => process.exit(0));
});
process.on("disconnect", () => process.exit(1));
process.send?.({ ready: true, kubeconfig: cluster.kubeconfig, usage: usage() });
