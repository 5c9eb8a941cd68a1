/** A local cluster with default settings. Where a user could write the work in two ways, both are measured. */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { apiVersion } from "#api/labels.ts";
import { programOf } from "#test/integration/support/entry.ts";
import compilePrograms from "#test/setup/programs.ts";
import { copyRevenueProject } from "../revenue.ts";
import { startLocalCluster, tempDirectory } from "../setup.ts";
import { commandsIn, type Engine, plotEditor, type Sizes } from "./engine.ts";

const script = (index: number | string) => `print("task", ${index}, "done")`;
const job = (...indexes: (number | string)[]) => ({
  "runs-on": "python",
  steps: indexes.map((index) => ({ run: script(index) })),
});
const range = (count: number) => Array.from({ length: count }, (_, index) => index);

export async function kruntimes(cleanup: AsyncDisposableStack, sizes: Sizes): Promise<Engine> {
  // Users run the compiled package, which starts much faster than the sources of a checkout.
  cleanup.defer(await compilePrograms());
  const { kubeconfig } = await startLocalCluster(cleanup, "--runtimes", "python");
  const project = await copyRevenueProject(cleanup, undefined, kubeconfig);
  const directory = await tempDirectory(cleanup);
  await writeFile(join(directory, "task.py"), script(0));
  await writeFile(join(directory, "handler.py"), `def handle(index):\n    return f"task {index} done"\n`);

  const node = commandsIn(directory, { KUBECONFIG: kubeconfig }, process.execPath);
  const krt = (...args: string[]) => node(programOf("krt"), ...args);
  const follow = (file: string, ...flags: string[]) => krt("workflow", "run", "-f", file, "--follow", ...flags);
  const workflow = async (name: string, jobs: object) => {
    const manifest = { apiVersion, kind: "Workflow", metadata: { name }, spec: { jobs } };
    await writeFile(join(directory, `${name}.yaml`), JSON.stringify(manifest));
    return follow(`${name}.yaml`);
  };

  const chainedJobs = range(sizes.chain).map((index) => [
    `task-${index}`,
    { ...job(index), ...(index > 0 && { needs: `task-${index - 1}` }) },
  ]);
  const matrix = { ...job(`\${{ matrix.index }}`), strategy: { matrix: { index: range(sizes.parallel) } } };
  const revenue = join(project.directory, "workflow.yaml");
  let failures = 0;

  return {
    commands: {
      one: {
        workflow: await workflow("one", { task: job(0) }),
        Run: krt("run", "--runtime", "python", "--file", "task.py"),
      },
      chain: {
        steps: await workflow("steps", { tasks: job(...range(sizes.chain)) }),
        jobs: await workflow("jobs", Object.fromEntries(chainedJobs)),
      },
      parallel: {
        Batch: krt("map", "--count", `${sizes.parallel}`, "--file", "handler.py", "--handler", "handle"),
        matrix: await workflow("matrix", { task: matrix }),
      },
      edit: { workflow: follow(revenue) },
      fix: { "--reuse": () => follow(revenue, "--reuse", `failed-${failures}`)() },
    },
    runToFailure: () => follow(revenue, "--name", `failed-${++failures}`)(),
    continuesOnce: true,
    endPlotWith: await plotEditor(join(project.directory, "plot.py"), ""),
  };
}
