/** The private virtual environment of a workspace or a Run. It is saved with the workspace, so it moves with a job. */
import { readShared, replaceShared } from "../../sharing/shared-files.ts";
import { InstallCommands } from "../commands.ts";
import { commandFailure } from "../installer.ts";
import { diagnose } from "./failures.ts";
import { programs } from "./gen/programs.gen.ts";
import type { PythonContext } from "./python-installer.ts";
import type { Sealed } from "./summary.ts";

/** The functions that share a workspace have different packages. */
export function environmentOf({ attempt, isFunction }: PythonContext): string {
  const { workspace, attemptDirectory } = attempt.layout;
  return `${isFunction || workspace === undefined ? attemptDirectory : workspace.reserved}/python`;
}

/**
 * Clones the installations, or points the environment to their directories on this Pod.
 *
 * @returns whether the environment has received other packages
 */
export async function ensureEnvironment(context: PythonContext, installations: readonly Sealed[]): Promise<boolean> {
  const { deps, base, interpreter, directory } = context;
  const environment = environmentOf(context);
  const request = {
    environment,
    project: directory,
    installations: installations.map((one) => one.directory),
    ids: installations.map(({ id }) => id),
  };

  const marker = `${environment}/kruntimes-installation`;
  const wanted = Buffer.from(JSON.stringify(request));
  const current = await readShared(deps.files, marker);
  if (current instanceof Uint8Array && wanted.equals(current)) return false;

  await deps.files.makeDirectory(environment);
  const result = await new InstallCommands(context, "clone").run({
    args: [interpreter.path, "-I", "-S", "-c", programs["clone_environment.py"], wanted.toString()],
    workingDir: "/",
    allowedPaths: base.allowedPaths ?? [],
    readOnlyPaths: request.installations,
  });
  if (!result.isSuccess) {
    const { cause, explanation } = diagnose(result.output);
    const problem = `could not create the virtual environment (${result.how})`;
    throw commandFailure("the dependencies", cause === "disk" ? explanation : problem, result);
  }

  await replaceShared(deps.files, marker, wanted);
  const earlier = current instanceof Uint8Array ? Buffer.from(current).toString() : "";
  return !request.ids.every((id) => earlier.includes(id));
}
