/** A Python project with its own code, data and packages, which is deployed once and outlasts its package index. */
import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect } from "vitest";
import { pods } from "#kube/builtin.ts";
import { imagePythonVersion, startWheelServer, type WheelServer } from "../wheel-server.ts";
import { poolOf } from "./autoscaling.ts";
import { bashJob, type MonthFixture, onceEach } from "./fixture.ts";

const folder = join(import.meta.dirname, "project");

/** The data is large enough that the check for an empty store notices a source that was not swept. */
const data = randomBytes(50_000).toString("hex");

export const serveProjectPackages = (host: string): Promise<WheelServer> =>
  startWheelServer(host, join(folder, "requirements.txt"), imagePythonVersion);

/** Deploys the Workflow `project`. */
export async function deployProject({ namespace, shell, ledger }: MonthFixture, wheels: WheelServer): Promise<void> {
  const env = Object.fromEntries(wheels.env.map(({ name, value }) => [name, value]));
  const { hostname, port } = new URL(env.PIP_INDEX_URL ?? "");
  // The Pod itself reports whether it can reach the index.
  const probe = `if (: <> /dev/tcp/${hostname}/${port}); then echo index=up; else echo index=down; fi`;
  const run = ["python report.py", probe, 'echo "pod=$HOSTNAME"'].map((line) => `${line} >> "$KRUNTIME_OUTPUTS"`);
  const report = {
    "runs-on": "python",
    outputs: {
      result: "${{ steps.report.outputs.result }}",
      index: "${{ steps.report.outputs.index }}",
      pod: "${{ steps.report.outputs.pod }}",
    },
    steps: [{ name: "report", shell: "bash", run: run.join("\n") }],
  };
  // The Python image has no curl.
  const record = ledger.record(
    "${{ run.name }}/${{ needs.report.outputs.result }}/index-${{ needs.report.outputs.index }}",
    "${{ needs.report.outputs.pod }}",
  );
  const publish = bashJob([{ run: record }], { needs: "report", source: "none" });
  const workflow = {
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "Workflow",
    metadata: { name: "project" },
    spec: { source: { path: ".", install: { language: "python", env } }, jobs: { report, publish } },
  };
  await shell.run(`cp -r '${folder}' project`);
  await shell.writeFile("project/data.txt", data);
  await shell.writeFile("project/workflow.yaml", JSON.stringify(workflow));
  await shell.run(`krt -n ${namespace} workflow deploy -f project/workflow.yaml`);
}

/** Runs the project for the first time, which downloads its packages. */
export async function installProject(fixture: MonthFixture, wheels: WheelServer, name: string): Promise<void> {
  await runProject(fixture, name, "up");
  expect.soft(wheels.downloads, "downloaded packages").not.toEqual([]);
}

/** Runs the project on a new Pod while the index is down, and checks that the Pod restores the installation. */
export async function runProjectWithoutIndex(fixture: MonthFixture, name: string): Promise<void> {
  const { client, namespace, shell } = fixture;
  const earlierPods = await poolOf(fixture, "python");
  for (const pod of earlierPods) await client.of(pods).delete({ namespace, name: pod });

  const pod = await runProject(fixture, name, "down");
  expect.soft(pod).toMatch(/python/);
  expect.soft(earlierPods).not.toContain(pod);
  const output = await shell.run(`krt -n ${namespace} logs workflowrun/${name}`);
  expect.soft(output).toContain("Restored the dependencies in requirements.txt");
}

/** Runs the project, and checks its result and the state of the index. Returns the name of the Python Pod. */
async function runProject(fixture: MonthFixture, name: string, index: "up" | "down"): Promise<string | undefined> {
  const { namespace, shell, ledger, history } = fixture;
  await shell.run(`krt -n ${namespace} workflow run project --name ${name}`);
  await history.waitForSuccess(name);
  const key = `${name}/1.10-${createHash("sha256").update(data).digest("hex")}/index-${index}`;
  expect.soft(ledger.counts(`${name}/`)).toEqual(onceEach([key]));
  return ledger.executions(key)[0]?.job;
}
