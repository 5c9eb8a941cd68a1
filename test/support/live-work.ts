/** Work of every kind that is in progress during an upgrade or an uninstallation. It needs no artifact store. */
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, inject } from "vitest";
import type { WorkflowRunSpec } from "#api/kinds/workflow-run.ts";
import { runs, workflowActions, workflowRuns } from "#api/resources.ts";
import { connect } from "#sdk/index.ts";
import { inPod } from "#test/cluster/inside.ts";
import { podsOf } from "#test/cluster/platform.ts";
import { adminClient, until } from "#test/cluster/support.ts";

const timeoutMs = 300_000;
const polling = { timeout: timeoutMs, interval: 1000 };

export interface LiveWork {
  /** Lets the work finish, and checks that it has lost no file and repeated no step. */
  finish(): Promise<void>;
}

function workflowWith(middle: { readonly run: string } | { readonly suspend: object }): WorkflowRunSpec {
  const steps = [{ run: "echo once >>file" }, middle, { run: 'test "$(cat file)" = once' }];
  return { jobs: { work: { "runs-on": "bash", steps } } };
}

/** Starts a running workflow, a workflow at a gate, a session and a Function on the Runtime `bash`. */
export async function startLiveWork(namespace: string): Promise<LiveWork> {
  const client = adminClient();
  const open = () => connect({ kubeconfig: inject("kubeconfig"), namespace });
  const phases = { running: "Running", gated: "Suspended" };
  await using cluster = await open();

  await cluster.submitWorkflow(workflowWith({ run: "until [ -e go ]; do sleep 0.5; done" }), { name: "running" });
  await cluster.submitWorkflow(workflowWith({ suspend: {} }), { name: "gated" });
  for (const [name, phase] of Object.entries(phases)) {
    const ref = { namespace, name };
    await until(client, workflowRuns, ref, ({ status }) => status?.jobs?.work?.steps?.[1]?.phase === phase, timeoutMs);
  }

  const session = await cluster.openSession({ runtime: "bash", name: "lab" });
  await session.exec("echo draft >notes");
  session.disconnect();

  await using folder = await mkdtempDisposable(join(tmpdir(), "krt-live-"));
  const from = join(folder.path, "main.sh");
  await writeFile(from, "handle() { echo served; }\n");
  await cluster.deployFunction("live", { from, runtime: "bash" });

  return {
    async finish() {
      await using cluster = await open();
      const session = await cluster.joinSession("lab");
      expect((await session.exec("cat notes")).stdout).toBe("draft\n");
      await session.close();

      const release = "find /workspace -name file -execdir touch go ';'";
      const { items } = await client.of(runs).list({ namespace });
      const busy = items.filter(({ status }) => status?.phase === "Running").map(({ status }) => status?.assignedPod);
      for (const { metadata } of await podsOf(client, namespace, "bash")) {
        if (busy.includes(metadata.name)) await inPod({ namespace, name: metadata.name }, `${release} || true`);
      }

      const metadata = { namespace, name: "resume" };
      await client.of(workflowActions).create({ metadata, spec: { workflowRef: { name: "gated" }, action: "Resume" } });
      for (const name of Object.keys(phases)) {
        const ref = { namespace, name };
        const { status } = await until(client, workflowRuns, ref, (run) => !!run.status?.completionTime, timeoutMs);
        expect(status?.phase, JSON.stringify(status)).toBe("Succeeded");
      }

      await expect.poll(() => cluster.callFunction("live", {}), polling).toBe("served\n");
    },
  };
}
