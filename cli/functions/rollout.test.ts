import { expect, test } from "vitest";
import { failure, StatusError } from "#kube/transport.ts";
import { FunctionNotReadyError } from "#sdk/functions/rollout.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { VirtualClock } from "#system/testing/virtual-clock.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { fakeEnvironment } from "../testing/fake-environment.ts";
import { followRollout } from "./rollout.ts";

test("a failed rollout is reported with the lines so far if the rest of its log is unavailable", async () => {
  const clock = new VirtualClock();
  const line = { attempt: 1, seq: 1, time: "2026-01-01T00:00:00Z", stream: "stdout", message: "connecting" };
  const transport = {
    request: async () => ({ items: [line], cursor: "after-1" }),
    stream: () => Promise.reject(new StatusError(failure(503, "ServiceUnavailable", "the node does not respond"))),
  };
  const { env } = fakeEnvironment();
  const cluster = { env, clock, random: seededRandom(1), namespace: "shop", client: { transport } };
  const notReady = new FunctionNotReadyError("pay", "the handler failed to load", { run: "pay-1" });

  let reported: unknown;
  followRollout("pay", {}, cluster as unknown as ClusterContext, () => Promise.reject(notReady)).catch((error) => {
    reported = error;
  });
  await clock.settle();
  await clock.elapse(10_000);

  expect(reported).toMatchObject({
    message: "function pay is not ready: the handler failed to load",
    details: ["Log of Run pay-1:", "  connecting"],
  });
});
