/**
 * A machine that cannot be a node reports all missing requirements immediately, before building, starting or waiting
 * for anything.
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, test } from "vitest";

const up = join(import.meta.dirname, "../cluster/up.sh");

/** Runs `cluster:up` as root with reduced privileges. */
function start(...restriction: string[]) {
  const env = { ...process.env, KUBECONFIG: "" };
  const { status, stderr } = spawnSync("setpriv", [...restriction, up], { encoding: "utf8", env, timeout: 60_000 });
  return { status, stderr };
}

const machines: Record<string, { restriction: string[]; message: string[] }> = {
  "root that may not mount": {
    restriction: ["--bounding-set=-sys_admin", "--inh-caps=-all"],
    message: ["A cluster of one node cannot run on this machine:", "namespaces cannot be made", "overlay file systems"],
  },
  "root that may not change the network": {
    restriction: ["--bounding-set=-net_admin", "--inh-caps=-all"],
    message: ["bridges cannot be made", "iptables cannot add rules"],
  },
};

test.each(Object.entries(machines))("%s", (_, { restriction, message }) => {
  const { status, stderr } = start(...restriction);
  expect(status).toBe(1);
  for (const text of message) expect(stderr).toContain(text);
  expect(stderr).not.toContain("building");
});
