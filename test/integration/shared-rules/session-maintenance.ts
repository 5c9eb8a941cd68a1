/** The maintenance cell of sessions. It checks each client and each kind of session in one rollout. */
import { existsSync } from "node:fs";
import { Client } from "@modelcontextprotocol/client";
import { StdioClientTransport } from "@modelcontextprotocol/client/stdio";
import { persistentWorkspaces, runs } from "#api/resources.ts";
import { pods } from "#kube/builtin.ts";
import { bashRun, namespace } from "../support/cluster.ts";
import { programOf } from "../support/entry.ts";
import type { Fixture } from "./fixture.ts";
import type { Check } from "./rules.ts";

/** Starts `krt mcp`, and returns a function that runs a command through it. */
async function mcp(f: Fixture, ...flags: string[]): Promise<(command: string) => Promise<string>> {
  const client = new Client({ name: "test", version: "1" });
  const args = [programOf("krt"), "mcp", "--kubeconfig", f.cluster.cluster.kubeconfig, ...flags];
  await client.connect(new StdioClientTransport({ command: process.execPath, args }));
  f.cleanup.defer(() => client.close());
  return async (command) => JSON.stringify(await client.callTool({ name: "run_command", arguments: { command } }));
}

const reaches = (f: Fixture, name: string, phase: string, attempt: number) =>
  f.cluster.until(runs, name, ({ status }) => status?.phase === phase && status.attempt === attempt);

export const sessionMaintenance: Check = async (f) => {
  const capacity = { resources: { runs: 8 } };
  await f.runtime("bash", { capacity, drain: { timeout: "2s" }, rollout: { waitTimeout: "2s" } });
  await f.cluster.create(persistentWorkspaces, { metadata: { name: "shared", namespace }, spec: { runtime: "bash" } });
  const sdk = await f.sdk();
  const [busy, slow, isolated, inWorkspace, agent] = await Promise.all([
    sdk.openSession({ runtime: "bash", name: "busy" }),
    sdk.openSession({ runtime: "bash", name: "slow" }),
    sdk.openSession({ runtime: "bash", name: "isolated", isolation: "Pod" }),
    sdk.openSession({ runtime: "bash", spec: { workspace: { name: "shared" } } }),
    mcp(f, "--pause-on-drain", "--label", "client=mcp"),
  ]);
  await Promise.all([isolated.writeFile("notes", "precious"), inWorkspace.writeFile("notes", "precious")]);
  await agent("echo precious > notes");
  const started = await f.write("slow/.keep").then(() => f.path("slow/started"));
  const endless = slow.exec(`echo precious > notes; touch ${started}; sleep 600`).catch((error: unknown) => error);
  await f.expect.poll(() => existsSync(started)).toBe(true);

  // A program that never rests sees no error, and each of its commands runs once.
  let isFinished = false;
  const calls = (async () => {
    let count = 0;
    for (; !isFinished; count++) await busy.exec("echo call >> calls; sleep 0.05");
    return count;
  })();
  const dedicatedPod = { name: (await isolated.run.get()).status?.assignedPod ?? "", namespace };
  await f.client.of(pods).delete(dedicatedPod);
  await f.client.of(runs).patch({ name: "busy", namespace }, { spec: { timeout: "1h" } });
  const { expirationTime } = await sdk.getSession("busy");
  await f.startRollout();
  await Promise.race([calls, reaches(f, "busy", "Ready", 2)]);
  isFinished = true;
  const count = await calls;
  f.expect(Number((await busy.exec("wc -l < calls")).stdout)).toBe(count);
  f.expect(await sdk.getSession("busy")).toMatchObject({ expirationTime });

  // A command that outlasts the drain is stopped, but its files are kept.
  f.expect(await endless).toMatchObject({ reason: "Cancelled", message: f.expect.stringContaining("is moving") });
  f.expect(await f.krtOk("session exec slow -- cat notes")).toBe("precious\n");

  await reaches(f, "isolated", "Ready", 2);
  f.expect(String(await isolated.readFile("notes"))).toBe("precious");

  // The drain has paused this sandbox. A pause and a resume by another client also end the server's connection.
  f.expect(await agent("cat notes")).toContain("precious");
  const [sandbox] = await sdk.listSessions({ labels: { client: "mcp" } });
  for (const verb of ["pause", "resume"]) await f.krtOk(`session ${verb} ${sandbox?.name}`);
  f.expect(await agent("cat notes")).toContain("precious");

  // A session in a workspace ends with its Pod, in time for the save of the workspace.
  await f.cluster.until(persistentWorkspaces, "shared", ({ status }) => status?.save?.archive !== undefined);
  await f.cluster.until(persistentWorkspaces, "shared", ({ status }) => status?.phase === "Lost");
  await f.krtOk("workspace restore shared restored");
  await f.cluster.create(runs, bashRun("read", "grep precious notes", { workspace: { name: "restored" } }));
  f.expect((await f.cluster.finished("read")).status?.phase).toBe("Succeeded");
};
