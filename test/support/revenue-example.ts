/**
 * Deploys examples/revenue from a folder and from Git, and checks that each run keeps the code that it started with.
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { workflowRuns } from "#api/resources.ts";
import { type GitServer, startGitServer } from "#test/integration/support/git-server.ts";
import { until } from "#test/integration/support/until.ts";
import { type ArchivingCluster, archiveAndSweep } from "./archive-and-sweep.ts";
import type { PageShell } from "./task-page.ts";
import type { WheelServer } from "./wheel-server.ts";

const folder = join(import.meta.dirname, "../../examples/revenue");
export const revenueRequirements = join(folder, "requirements.txt");

const login = { username: "ci", password: "a-token-of-the-git-server" };
const newLine = "This is the new code";
const newCode = `print("${newLine}")\n`;

/** A cluster whose Runtime `python` has one Pod, installs from `wheels`, and lists the Secret `git`. */
export interface RevenueFixture extends ArchivingCluster {
  /** A shell in which krt and kubectl use the namespace. */
  readonly shell: PageShell;
  readonly git: GitServer;
  readonly wheels: WheelServer;
}

/** Serves a repository whose first commit is the example, and whose second commit changes `publish.py`. */
export async function startRevenueRepository(host: string): Promise<GitServer> {
  const files: Record<string, string> = {};
  for (const name of await readdir(folder)) files[name] = await readFile(join(folder, name), "utf8");
  return startGitServer({ login, host, commits: [files, { "publish.py": newCode }] });
}

export const gitSecret = (namespace: string, { ca }: GitServer) => ({
  metadata: { name: "git", namespace },
  stringData: { ...login, "ca.crt": ca },
});

export async function followRevenueExample(fixture: RevenueFixture): Promise<void> {
  const { shell, git, wheels } = fixture;
  await shell.run(`cp -r '${folder}' project; krt workflow deploy -f project/workflow.yaml`);
  await expectRunToKeepItsCode(fixture, "from-folder", async () => {
    await shell.writeFile("project/publish.py", newCode);
    await shell.run("krt workflow deploy -f project/workflow.yaml");
  });

  const [firstCommit = "", secondCommit = ""] = git.commits;
  const push = (commit: string) => shell.run(`git -C '${git.repository}' update-ref refs/heads/main ${commit}`);
  const source = { repoURL: git.url, commitSHA: "main", credentialsSecretName: "git", "runs-on": "python" };
  const manifest = await readFile(join(folder, "workflow.yaml"), "utf8");
  await shell.writeFile("from-git.yaml", manifest.replace("path: .\n", `git: ${JSON.stringify(source)}\n`));
  await push(firstCommit);
  await shell.run("kubectl apply -f from-git.yaml");
  await expectRunToKeepItsCode(fixture, "from-git", () => push(secondCommit));
  expect(await shell.run("krt workflow describe from-git")).toContain(firstCommit);

  expect(wheels.downloads.filter((name) => name.startsWith("pandas-"))).toHaveLength(1);
}

async function expectRunToKeepItsCode(
  fixture: RevenueFixture,
  name: string,
  changeCode: () => Promise<unknown>,
): Promise<void> {
  const { shell } = fixture;
  await shell.run(`krt workflow run revenue --name ${name} --set publish=true`);
  await waitForGate(fixture, name);
  await changeCode();
  await shell.run(`krt workflow stop ${name} --node-field-selector name=publish/approve`);
  await archiveAndSweep(fixture, name);

  await shell.run(`krt workflow retry ${name}`);
  expect(await approve(fixture, name)).toContain("Published a plot of 640 x 480 pixels");

  await shell.run(`krt workflow run revenue --name ${name}-next --set publish=true`);
  expect(await approve(fixture, `${name}-next`)).toContain(newLine);
  await shell.run("kubectl delete workflowruns --all");
}

async function waitForGate({ client, namespace }: RevenueFixture, name: string): Promise<void> {
  const { status } = await until(
    client,
    workflowRuns,
    { namespace, name },
    ({ status }) => status?.jobs?.publish?.phase === "Suspended" || status?.completionTime !== undefined,
    600_000,
  );
  expect(status?.jobs?.publish?.phase, JSON.stringify(status)).toBe("Suspended");
}

/** Returns the log of the finished run. */
async function approve(fixture: RevenueFixture, name: string): Promise<string> {
  await waitForGate(fixture, name);
  return fixture.shell.run(`krt workflow resume ${name}; krt workflow wait ${name}; krt logs workflowrun/${name}`);
}
