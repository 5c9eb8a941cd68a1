import { PassThrough } from "node:stream";
import { expect, test } from "vitest";
import type { Run } from "#api/kinds/run.ts";
import { EarlyLinks } from "./early-links.ts";
import type { AgentPod } from "./port.ts";

const pod = { namespace: "default", name: "p", uid: "u", endpoint: { url: "https://10.0.0.1:9092" } } as AgentPod;
const scheduled = { status: { phase: "Scheduled", assignedPodUID: "u" } } as Run;

/** Returns links that an earlier session has used, and the connections that they open from now on. */
async function usedLinks() {
  const opened: PassThrough[] = [];
  const links = new EarlyLinks(async () => opened[opened.push(new PassThrough()) - 1] as PassThrough);
  await links.open().connect(pod);
  opened.length = 0;
  return { links, opened };
}

test("a session gets the connection that was opened when its Pod was assigned", async () => {
  const { links, opened } = await usedLinks();
  {
    using link = links.open();
    link.prepare(scheduled);
    link.prepare(scheduled);
    expect(opened).toHaveLength(1);
    expect(await link.connect(pod)).toBe(opened[0]);
  }
  expect(opened.map(({ destroyed }) => destroyed)).toEqual([false]);
});

test("a connection to an earlier endpoint of the agent is closed instead of used", async () => {
  const { links, opened } = await usedLinks();
  {
    using link = links.open();
    link.prepare(scheduled);
    const restarted = { ...pod, endpoint: { ...pod.endpoint, caBundle: "new" } } as AgentPod;
    expect(await link.connect(restarted)).toBe(opened[1]);
  }
  await expect.poll(() => opened.map(({ destroyed }) => destroyed)).toEqual([true, false]);
});
