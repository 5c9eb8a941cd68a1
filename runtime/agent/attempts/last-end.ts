import { parseTime } from "#api/time.ts";
import { pods } from "#kube/builtin.ts";
import { sleep } from "#kube/ports.ts";
import type { AgentDeps } from "../deps.ts";

/** The node tells within a second or two how a container ended; after this time, in milliseconds, nobody is blamed. */
const patienceMs = 30_000;

/** How the container of this Pod ended that was at work at that time, milliseconds since the epoch; undefined when the node does not tell. */
export async function lastEnd(
  { client, clock, logger, self }: Pick<AgentDeps, "client" | "clock" | "logger" | "self">,
  container: string,
  atWork: number,
): Promise<{ readonly reason?: string; readonly exitCode?: number } | undefined> {
  const until = clock.monotonic() + patienceMs;
  do {
    try {
      const { status } = await client.of(pods).get({ name: self.pod, namespace: self.namespace });
      const all = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
      const end = all.find(({ name }) => name === container)?.lastState?.terminated;
      // Times of containers are whole seconds.
      if ((parseTime(end?.finishedAt) ?? 0) + 1000 > atWork) return end;
    } catch (error) {
      logger.warn("cannot read how a container ended", { container, error });
    }
    await sleep(clock, 1000);
  } while (clock.monotonic() < until);
  return undefined;
}
