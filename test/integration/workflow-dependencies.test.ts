import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { JobSpec } from "#api/kinds/job.ts";
import { labels } from "#api/labels.ts";
import { runs, runtimes, workflowRuns } from "#api/resources.ts";
import { persistentVolumeClaims, pods, secrets } from "#kube/builtin.ts";
import { strictestConfinement } from "#runtime/testing/landlock.ts";
import { folderOf } from "../support/folders.ts";
import { bashRuntime, claim, namespace, TestCluster } from "./support/cluster.ts";
import { krtInProcess } from "./support/krt-in-process.ts";
import { krtInTerminal } from "./support/krt-in-terminal.ts";
import { startPackageIndex, wheel } from "./support/package-index.ts";

const password = "correct-horse";
const named = (name: string) => ({ metadata: { name, namespace } });

let cluster: TestCluster;
let index: Awaited<ReturnType<typeof startPackageIndex>>;
beforeAll(async () => {
  [cluster, index] = await Promise.all([TestCluster.start(), startPackageIndex()]);
  const url = `${index.url.replace("//", `//ci:${password}@`)}/simple`;
  await cluster.create(secrets, { ...named("index"), stringData: { url, password } });
  await cluster.create(persistentVolumeClaims, claim);
  await cluster.create(
    runtimes,
    bashRuntime({ secrets: ["index"], saveWorkspaces: true, confinement: strictestConfinement }),
  );
  await cluster.create(runtimes, bashRuntime({ secrets: ["index"], server: { interpreter: "python" } }, "python"));
});
afterAll(async () => {
  index?.close();
  await cluster?.stop();
});

const krt = (...args: string[]) => krtInProcess(`${cluster.directory}/kubeconfig`, args);
const job = (...scripts: string[]): JobSpec => ({ "runs-on": "bash", steps: scripts.map((run) => ({ run })) });
const secret = (key: string) => ({ valueFrom: { secretKeyRef: { name: "index", key } } });
const indexEnv = () => Object.fromEntries(index.env.map(({ name, value }) => [name, value]));

async function start(name: string, files: Record<string, string | Uint8Array>, jobs: Record<string, JobSpec>) {
  const env = { ...indexEnv(), PIP_INDEX_URL: secret("url"), TOKEN: secret("password") };
  const source = { path: ".", install: { language: "python", env } };
  const workflow = { apiVersion: "kruntimes.io/v1alpha1", kind: "Workflow", ...named(name), spec: { source, jobs } };
  const folder = await folderOf({ ...files, "workflow.yaml": JSON.stringify(workflow) });
  const deployed = await krt("workflow", "deploy", "-f", `${folder}/workflow.yaml`);
  expect(deployed.code, deployed.err).toBe(0);
  await cluster.create(workflowRuns, { ...named(name), spec: { workflowRef: { name } } });
}

async function logOf(name: string, phase = "Succeeded"): Promise<string> {
  const { status } = await cluster.workflowFinished(name);
  const { out, err } = await krt("workflow", "logs", name);
  expect(status?.phase, out + err + JSON.stringify(status?.jobs)).toBe(phase);
  return out + err;
}

async function createRuntime(name: string, variable: { name: string; value: string }): Promise<void> {
  const template = { spec: { containers: [{ name: "runtime", image: "debian", env: [variable] }] } };
  await cluster.create(runtimes, bashRuntime({ secrets: ["index"], template }, name));
}

const pinned = { "requirements.txt": "greeting==1.0.0\n", "app.py": "import greeting\ngreeting.main()" };

test("jobs share one installation, and an edit of the code installs nothing", async () => {
  await start("first", pinned, {
    script: job("python app.py", 'test -z "${TOKEN-}"'),
    command: job("echo missing > requirements.txt", "greet"),
    inline: { "runs-on": "bash", steps: [{ shell: "python", run: "import from_pth, app" }] },
    compiled: job("python -B -c 'import greeting, os; os.stat(greeting.__cached__)'"),
    "uncompiled-tests": job(
      "python -B -c 'import os, greeting_extras.tests.example as test; assert not os.path.exists(test.__cached__)'",
    ),
    plain: { ...job("test -f app.py", "! python3 app.py"), source: "files" },
    items: { "runs-on": "bash", batch: { completions: 2, run: "python app.py" } },
  });
  const first = await logOf("first");
  expect(first.match(/greeting 1.0.0/g)?.length).toBeGreaterThanOrEqual(3);
  expect(first).toContain("Python packages: greeting==1.0.0");
  expect(first).not.toContain("Warning");
  expect(index.requests.splice(0).filter((path) => path.endsWith(".whl"))).toHaveLength(1);
  expect(index.logins).toContain(`ci:${password}`);

  await start("edited", { ...pinned, "app.py": `${pinned["app.py"]}\nprint("new")` }, { a: job("python app.py") });
  expect(await logOf("edited")).toMatch(/greeting 1.0.0\n.*new/);
  expect(index.requests).toEqual([]);
  expect((await krt("workflow", "exec", "edited", "--job", "a", "--", "greet")).out).toContain("greeting 1.0.0");
}, 120_000);

test("pdb debugs a failed step in a real terminal, with the step's packages and variables", async () => {
  const report = 'import os, greeting\nrows = int(os.environ["ROWS"])\nprint(1 / rows)\n';
  const steps = [{ env: { ROWS: "0" }, "working-directory": "src", run: "python report.py" }];
  await start("debug", { ...pinned, "src/report.py": report }, { a: { "runs-on": "bash", steps } });
  expect(await logOf("debug", "Failed")).toContain("ZeroDivisionError");

  const terminal = krtInTerminal(cluster.cluster.kubeconfig, ["workflow", "exec", "debug"]);
  await terminal.answer(/not masked.*[$#] $/s, "python -m pdb report.py\r");
  await terminal.answer(/\(Pdb\) $/, "continue\r");
  await terminal.answer(/ZeroDivisionError.*\(Pdb\) $/s, "p greeting.version, rows, os.isatty(0)\r");
  await terminal.answer(/\('1.0.0', 0, True\).*\(Pdb\) $/s, "os._exit(6)\r");

  // A restarted agent must provide the packages again for the next command.
  const [session] = (await cluster.client.of(runs).list({ namespace, labelSelector: labels.exec })).items.filter(
    ({ status }) => status?.phase === "Ready",
  );
  cluster.cluster.node.crash({ name: session?.status?.assignedPod ?? "", namespace }, "runtimed");
  const greet = async () => (await krt("session", "exec", session?.metadata.name ?? "", "--", "greet")).out;
  await expect.poll(greet, { timeout: 60_000 }).toBe("greeting 1.0.0\n");

  await terminal.answer(/[$#] $/, "exit\r");
  expect(await terminal.exitCode).toBe(6);
}, 120_000);

test.each(["bash", "python"])(
  "on %s, a job's edit of a package stays with that job",
  async (runtime) => {
    const on = (needs: string[], ...scripts: string[]): JobSpec => ({
      "runs-on": runtime,
      needs,
      steps: scripts.map((run) => ({ run, shell: "bash" })),
    });
    const edit = `python -c 'import greeting; open(greeting.__file__, "a").write("version = 99")'`;
    const name = `edit-${runtime}`;

    await start(name, pinned, { edit: on([], edit), next: on(["edit"], 'test "$(greet)" = "greeting 1.0.0"') });
    await logOf(name);

    const exec = async (job: string, script: string) =>
      (await krt("workflow", "exec", name, "--job", job, "--", "sh", "-c", script)).out;
    expect(await exec("edit", "greet")).toContain("greeting 99");
    expect(await exec("next", "greet")).toContain("greeting 1.0.0");
  },
  120_000,
);

test("a job's copy of its packages does not count toward its disk limit, and is not kept after the job", async () => {
  const files = {
    "requirements.txt": "./greeting-3-py3-none-any.whl",
    "greeting-3-py3-none-any.whl": wheel("3", "x".repeat(8 * 2 ** 20)),
  };
  const steps = job('echo "environment=$VIRTUAL_ENV"', "head -c 2M /dev/zero > file");
  await start("large", files, { a: { ...steps, resources: { limits: { disk: "4Mi" } } } });

  const [, environment = ""] = (await logOf("large")).match(/environment=(\S+)/) ?? [];

  expect(existsSync(dirname(environment))).toBe(true);
  await expect.poll(() => existsSync(environment), { timeout: 60_000 }).toBe(false);
}, 120_000);

test("what a job installs is private, and moves with the job", async () => {
  const expects = (version: string) => `test "$(greet) $(python app.py)" = "greeting ${version} greeting ${version}"`;
  const steps = [
    { run: "pip install --disable-pip-version-check greeting==2.0.0" },
    { id: "gate", suspend: {} },
    { run: expects("2.0.0") },
    { run: "python -m pip uninstall --yes greeting" },
    { run: "! python app.py" },
  ];
  await start("private", pinned, { a: { "runs-on": "bash", env: indexEnv(), steps } });
  await cluster.until(workflowRuns, "private", ({ status }) => status?.jobs?.a?.steps?.[1]?.phase === "Suspended");
  await start("other", pinned, { a: job(expects("1.0.0")) });
  await logOf("other");
  for (const { metadata } of await cluster.pods("bash")) await cluster.client.of(pods).delete(metadata);
  await cluster.until(workflowRuns, "private", ({ status }) => status?.jobs?.a?.savedFiles !== undefined);
  await krt("workflow", "resume", "private");
  expect(await logOf("private")).toContain("Successfully uninstalled greeting-2.0.0");
}, 120_000);

/** A build backend without dependencies. Like Hatch and setuptools, it writes a .pth file. */
const backend = `
import os, zipfile
def build_editable(directory, *args):
    name = "own-1-py3-none-any.whl"
    with zipfile.ZipFile(f"{directory}/{name}", "w") as wheel:
        wheel.writestr("own.pth", os.path.abspath("src"))
        wheel.writestr("own-1.dist-info/METADATA", "Metadata-Version: 2.1\\nName: own\\nVersion: 1\\n")
        wheel.writestr("own-1.dist-info/WHEEL", "Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\n")
        wheel.writestr("own-1.dist-info/RECORD", "")
    return name
`;
const pyproject = `
[build-system]
requires = []
build-backend = "backend"
backend-path = ["."]
[project]
name = "own"
version = "1"
`;

test("an editable project is imported from the job's own files, and an unpinned requirement gets a warning", async () => {
  const files = {
    "requirements.txt": "-e .\ngreeting",
    "pyproject.toml": pyproject,
    "backend.py": backend,
    "src/own.py": "",
    "pip.py": "raise SystemExit('this is not pip')",
  };
  await start("editable", files, { a: job("echo 'print(6 * 7000)' > src/own.py", "cd / && python -m own") });
  const log = await logOf("editable");
  expect(log).toContain("42000");
  expect(log).toContain("Warning: no exact version is set for greeting,");
  expect(log).toContain("Python packages: greeting==2.0.0, own==1");
}, 120_000);

test("a project that cannot be built gets the locked versions, and its own modules and commands", async () => {
  const files = {
    "pyproject.toml": `${pyproject}dependencies = ["greeting"]\nscripts = {own = "own:main"}`,
    "uv.lock": '[[package]]\nname = "greeting"\nversion = "1.0.0"',
    "src/own.py": "from greeting import main\nfrom importlib.metadata import version\nassert version('own') == '1'",
  };
  await start("locked", files, { a: { ...job("import own, os\nown.main()\nos.system('own')"), "runs-on": "python" } });
  const log = await logOf("locked");
  expect(log.match(/greeting 1.0.0/g)).toHaveLength(2);
  expect(log).toMatch(/Warning: the project is imported from its directory without a build.*failed to build/);
}, 120_000);

test("a failed installation shows the installer's error, without the credentials", async () => {
  await start("typo", { "requirements.txt": "no-${TOKEN}" }, { a: job("true") });
  const log = await logOf("typo", "Failed");
  const { status } = await cluster.get(workflowRuns, "typo");
  const error = "No matching distribution found for no-***";
  expect(log).toContain(error);
  expect(status?.jobs?.a?.steps).toMatchObject([{ reason: "InstallFailed", message: expect.stringContaining(error) }]);
  expect(log + JSON.stringify(status)).not.toContain(password);
  expect((await krt("workflow", "exec", "typo", "--", "cat", "requirements.txt")).out).toContain("no-${TOKEN}");
}, 120_000);

test("an installer that exceeds a limit of its job reports the limit", async () => {
  const files = {
    "requirements.txt": "-e .",
    "pyproject.toml": pyproject,
    "backend.py": "import signal\ndata = b'x' * 2**26\nsignal.pause()",
  };
  await start("limited", files, { a: { ...job("true"), resources: { limits: { memory: "64Mi" } } } });
  expect((await cluster.workflowFinished("limited")).status?.jobs?.a?.steps).toMatchObject([
    { reason: "MemoryLimitExceeded", message: expect.stringContaining("could not install the dependencies") },
  ]);
}, 120_000);

test("steps cannot read the URL of a cloned requirement, which can contain a token", async () => {
  const cwd = await folderOf({ "pyproject.toml": pyproject, "backend.py": backend, "src/own.py": "" });
  const commit = "git init -q && git add . && git -c user.name=a -c user.email=a@example.com commit -qm a";
  execFileSync("sh", ["-c", commit], { cwd });
  const script = `module=$(python -c 'import own; print(own.__file__)') && ! grep -r ${cwd} "$(dirname "$module")/.."`;
  await start("cloned", { "requirements.txt": `-e git+file://${cwd}#egg=own` }, { a: job(script) });
  expect(await logOf("cloned")).toContain("Python packages: own==1");
}, 120_000);

test("a .python-version file does not make pip install the packages for another interpreter", async () => {
  const python = execFileSync("python3", ["-c", "import sys; print(sys.executable)"], { encoding: "utf8" }).trim();
  // Like a shim of pyenv, this program chooses the version by the current directory.
  const shims = await folderOf({ python3: `#!/bin/sh\ntest ! -e .python-version && exec ${python} "$@"` });
  await createRuntime("pyenv", { name: "PATH", value: `${shims}:${process.env.PATH}` });
  const version = execFileSync(python, ["-V"], { encoding: "utf8" }).replace("Python ", "");
  await start("shim", { ...pinned, ".python-version": version }, { a: { ...job("greet"), "runs-on": "pyenv" } });
  const log = await logOf("shim");
  expect(log).toContain("greeting 1.0.0");
}, 120_000);

test("a file that a variable of the Runtime refers to is never stale", async () => {
  await createRuntime("wheels", { name: "PIP_FIND_LINKS", value: "wheels" });
  for (const label of ["old", "new"]) {
    const files = {
      // PowerShell writes files in this encoding.
      "requirements.txt": Buffer.from("\uFEFFgreeting==3.0.0\r\n", "utf16le"),
      "wheels/greeting-3.0.0-py3-none-any.whl": wheel("3.0.0", label),
    };
    await start(label, files, { a: { ...job("greet"), "runs-on": "wheels" } });
    expect(await logOf(label)).toContain(`greeting ${label}3.0.0`);
  }
}, 120_000);

test("krt shows that a step waits for the installation, which can be terminated", async () => {
  await start("slow", { "requirements.txt": "slow" }, { a: job("true") });
  const reason = "InstallingDependencies";
  await cluster.until(workflowRuns, "slow", ({ status }) => status?.jobs?.a?.steps?.[0]?.reason === reason);
  expect((await krt("workflow", "get", "slow")).out).toContain(reason);
  await krt("workflow", "terminate", "slow");
  expect((await cluster.workflowFinished("slow")).status?.jobs?.a?.phase).toBe("Cancelled");
});
