import { expect, test } from "vitest";
import { podContainers } from "#api/runtimes/pod-layout.ts";
import type { Pod } from "#kube/builtin.ts";
import { agentsAmong } from "./running-agents.ts";

const pod = (name: string, status: Pod["status"] & object): Pod => ({
  metadata: { name, uid: name },
  spec: { containers: [] },
  status,
});
const container = (name: string, state: object) => ({ name, ready: false, restartCount: 0, state });

test("an unready Pod is tried last, and only while its agent is running", () => {
  const podList = [
    pod("agent", { initContainerStatuses: [container(podContainers.agent, { running: {} })] }),
    pod("program", {
      containerStatuses: [container("runtime", { running: {} }), container(podContainers.agent, { waiting: {} })],
    }),
    pod("ready", { conditions: [{ type: "Ready", status: "True" }] }),
  ];
  expect(agentsAmong(podList).map(({ metadata }) => metadata.name)).toEqual(["ready", "agent"]);
});
