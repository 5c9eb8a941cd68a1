import type { StepSpec } from "#api/kinds/job.ts";
import type { WorkflowInstall } from "#api/kinds/workflow-install.ts";
import type { RandomStream } from "#test/simulation/random-stream.ts";
import { sourceFile } from "../facts.ts";
import { dataFiles, pathOf } from "../source-files.ts";
import type { Program } from "./program.ts";

/** The choice takes no random number, so that recorded seeds keep their programs. */
const selections: readonly Partial<WorkflowInstall>[] = [
  {},
  { file: "app/pyproject.toml" },
  { file: "app/pyproject.toml", groups: ["dev"], extras: ["plots"] },
  { language: "node" },
];

/**
 * Gives some Workflows a source, whose code file contains the `path`. Every script overwrites that file, so an
 * execution shows whether the source was missing, belonged to another Workflow, was shared with another job, or arrived
 * a second time.
 */
export function addSources(random: RandomStream, program: Program): void {
  if (!random.chance(0.4)) return;

  for (const [name, workflow] of Object.entries(program.workflows)) {
    if (random.chance(0.25)) continue;

    workflow.source = { path: sourcePath(`source-of-${name}`) };
    for (const [id, job] of Object.entries(workflow.jobs)) {
      if (job.uses === undefined && random.chance(0.3)) job.source = random.pick(["none", "files"] as const);

      addEdits(id, job.steps);
    }
  }

  for (const [name, action] of Object.entries(program.actions)) addEdits(name, action.steps);
  for (const { source } of Object.values(program.workflows)) {
    if (source === undefined || random.chance(0.5)) continue;

    source.install = { language: "python", ...(random.chance(0.5) && { timeout: "5m", env: { PIP_RETRIES: 1 } }) };
    Object.assign(source.install, selections[JSON.stringify(program.workflows).length % selections.length]);
  }
}

/** Returns the `source.path` of a folder that has the code file and all data files. */
export const sourcePath = (code: string): string =>
  pathOf({ [sourceFile]: code, ...Object.fromEntries(dataFiles.map((file) => [file, "first"])) });

function addEdits(owner: string, steps: readonly StepSpec[] = []): void {
  for (const step of steps) {
    if (step.run === undefined) continue;

    // This choice takes no random number either.
    const read = dataFiles[step.run.length % (dataFiles.length + 1)];
    step.run += `\nsim file ${sourceFile} edited-by-${owner}/${step.id}\nsim note ${step.id}`;
    if (read !== undefined) step.run += `\nsim reads ${read}`;
  }
}
