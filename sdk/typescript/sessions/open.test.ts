import { expect, test } from "vitest";
import { sessionRun } from "./open.ts";

test("options override the spec, and omitted values are left to the cluster", () => {
  expect(sessionRun({ runtime: "bash" }).spec).toStrictEqual({ runtime: "bash", mode: { session: {} } });
  const spec = { priority: 1, env: [{ name: "A", value: "1" }], mode: { session: { queueSize: 5, parallelism: 9 } } };
  const limits = { parallelism: 2, idleTimeoutSeconds: 3, leaseTimeoutSeconds: 4 };
  expect(
    sessionRun({ runtime: "bash", spec, env: { B: "2" }, isolation: "Pod", timeoutSeconds: 60, ...limits }).spec,
  ).toEqual({
    runtime: "bash",
    priority: 1,
    isolation: "Pod",
    timeout: "1m0s",
    env: [...spec.env, { name: "B", value: "2" }],
    mode: { session: { queueSize: 5, ...limits } },
  });
});
