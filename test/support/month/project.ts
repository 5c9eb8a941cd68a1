/** A Python project with its own code, data and packages, which is deployed once. */
import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect } from "vitest";
import { imagePythonVersion, startWheelServer, type WheelServer } from "../wheel-server.ts";
import { bashJob, type MonthFixture, onceEach } from "./fixture.ts";

const folder = join(import.meta.dirname, "project");

/** The data is large enough that the check for an empty store notices a source that was not swept. */
const data = randomBytes(50_000).toString("hex");

export const serveProjectPackages = (host: string): Promise<WheelServer> =>
  startWheelServer(host, join(folder, "requirements.txt"), imagePythonVersion);

/** Deploys the Workflow `project`. */
export async function deployProject({ namespace, shell, ledger }: MonthFixture, wheels: WheelServer): Promise<void> {
  const env = Object.fromEntries(wheels.env.map(({ name, value }) => [name, value]));
  const report = {
    "runs-on": "python",
    outputs: { result: "${{ steps.report.outputs.result }}" },
    steps: [{ name: "report", shell: "bash", run: 'python report.py >> "$KRUNTIME_OUTPUTS"' }],
  };
  // The Python image has no curl.
  const record = ledger.record("${{ run.name }}/${{ needs.report.outputs.result }}");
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

/** Runs the project, and checks its result. The Runtime's Pod must not have run the project before. */
export async function runProject(fixture: MonthFixture, wheels: WheelServer, name: string): Promise<void> {
  const { namespace, shell, ledger, history } = fixture;
  const earlierDownloads = wheels.downloads.length;
  await shell.run(`krt -n ${namespace} workflow run project --name ${name}`);
  await history.waitForSuccess(name);
  const checksum = createHash("sha256").update(data).digest("hex");
  expect.soft(ledger.counts(`${name}/`)).toEqual(onceEach([`${name}/1.10-${checksum}`]));
  expect.soft(wheels.downloads.length, "downloaded packages").toBeGreaterThan(earlierDownloads);
}
