import { expect, test } from "vitest";
import { parseFlags } from "./flags.ts";

const env = { POD_NAME: "p", POD_UID: "u", POD_NAMESPACE: "n" };
const flags = {
  runtime: "bash",
  "runtime-uid": "r",
  socket: "/socket/executor.sock",
  "workspace-root": "/workspace",
  capacity: '{"runs":2}',
  "cluster-uid": "c",
};

const parse = (change: Record<string, string | undefined> = {}, environment = env) => {
  const definedFlags = Object.entries({ ...flags, ...change }).filter(([, value]) => value !== undefined);
  return parseFlags(
    definedFlags.map(([name, value]) => `--${name}=${value}`),
    environment,
  );
};

test("parses the flags that the pool writes into a Pod template", () => {
  expect(parse({ "drain-timeout": "90s", "artifact-root": "/artifacts", "artifact-claim": "store" })).toMatchObject({
    self: { pod: "p", podUid: "u", namespace: "n", runtime: "bash", capacity: { runs: 2 } },
    socket: "/socket/executor.sock",
    workspaceRoot: "/workspace",
    drainMs: 90_000,
    clusterUid: "c",
    store: { "artifact-root": "/artifacts", "artifact-claim": "store" },
  });
  expect(parse().drainMs).toBe(300_000);
});

const invalidFlags: Record<string, { change: Record<string, string | undefined>; message: string }> = {
  "a missing flag": { change: { socket: undefined }, message: "--socket is required" },
  "an unknown flag": { change: { sokcet: "x" }, message: "--socket" },
  "a drain timeout that is none": { change: { "drain-timeout": "soon" }, message: "use a value such as 5m" },
  "a capacity that is no JSON": { change: { capacity: "2" }, message: 'use a value such as {"runs":2}' },
  "a capacity of halves": { change: { capacity: '{"runs":0.5}' }, message: 'use a value such as {"runs":2}' },
};

test.each(Object.entries(invalidFlags))("rejects %s with advice", (_, { change, message }) => {
  expect(() => parse(change)).toThrow(message);
});

test("rejects a Pod without its own identity", () => {
  expect(() => parse({}, { ...env, POD_UID: "" })).toThrow("environment variable POD_UID is required");
});
