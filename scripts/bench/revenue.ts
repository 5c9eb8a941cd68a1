/** A temporary copy of examples/revenue that a benchmark can edit and run. */
import { randomUUID } from "node:crypto";
import { appendFile, cp } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "#sdk/index.ts";
import { tempDirectory } from "./setup.ts";
import { timed } from "./timing.ts";

export const example = join(import.meta.dirname, "../../examples/revenue");
export const regions = ["north", "south", "west"];
export const orderDate = "2025-06-01";

interface RevenueProject {
  readonly directory: string;
  /** Changes requirements.txt, so that the next run cannot reuse the packages of an earlier run. */
  invalidatePackages(): Promise<void>;
  editCode(): Promise<void>;
  /** Runs the jobs before the gate. Returns the duration in seconds, including the upload. */
  run(): Promise<number>;
}

export async function copyRevenueProject(
  cleanup: AsyncDisposableStack,
  namespace: string | undefined,
  kubeconfig?: string,
): Promise<RevenueProject> {
  const cluster = cleanup.use(await connect({ kubeconfig, namespace }));
  const directory = await tempDirectory(cleanup);
  await cp(example, directory, { recursive: true });
  const workflowFile = join(directory, "workflow.yaml");
  return {
    directory,
    invalidatePackages: () => appendFile(join(directory, "requirements.txt"), `# ${randomUUID()}\n`),
    editCode: () => appendFile(join(directory, "plot.py"), `print("${randomUUID()}")\n`),
    run: async () => (await timed(() => cluster.runWorkflowFile(workflowFile, { check: true }))) / 1000,
  };
}
