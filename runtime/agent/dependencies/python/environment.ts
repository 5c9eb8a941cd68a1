/** The private virtual environment of a workspace or a Run. If a job changes it, it moves with the job's workspace. */
import { tryOrUndefined } from "#util/fallback.ts";
import { propertiesOf } from "#util/json.ts";
import { readShared, replaceShared } from "../../sharing/shared-files.ts";
import { InstallCommands } from "../commands.ts";
import { stringsOf } from "../documents.ts";
import { environmentIn, markerOf } from "../environments.ts";
import { commandFailure } from "../installer.ts";
import { diagnose } from "./failures.ts";
import { environmentFolder, type Footprint, readFootprint } from "./footprint.ts";
import { programs } from "./gen/programs.gen.ts";
import type { PythonContext } from "./python-installer.ts";
import type { Sealed } from "./summary.ts";

type Layer = Sealed & Footprint;

interface Ensured {
  /** Whether the job has received other packages than it had before. */
  readonly hasOtherPackages: boolean;
  readonly copiedBytes: number;
}

/** The functions that share a workspace have different packages. */
export function environmentOf({ attempt, isFunction }: PythonContext): string {
  const { workspace, attemptDirectory } = attempt.layout;
  return environmentIn(isFunction || workspace === undefined ? attemptDirectory : workspace.reserved);
}

/** Makes the environment a copy of the installations. The first one has the third-party packages. */
export async function ensureEnvironment(context: PythonContext, installations: readonly Sealed[]): Promise<Ensured> {
  const { deps, pools, signal } = context;
  const layers: Layer[] = [];
  for (const installation of installations) {
    const { directory, id } = installation;
    const footprint = await pools.packages.remember(`footprint ${directory} ${id}`, () =>
      readFootprint(deps.files, directory),
    );
    // Without confinement, a write through a link would reach other jobs.
    const copiedBytes = context.interpreter.isConfined ? footprint.copiedBytes : footprint.totalBytes;
    layers.push({ ...installation, ...footprint, copiedBytes });
  }

  const hasOtherPackages = await pools.environments.exclusively(environmentOf(context), signal, () =>
    update(context, layers),
  );
  pools.environments.noteSize(environmentOf(context), sizeOf(layers));
  return { hasOtherPackages, copiedBytes: sizeOf(layers) };
}

const sizeOf = (layers: readonly Layer[]): number => layers.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0);

async function update(context: PythonContext, layers: readonly Layer[]): Promise<boolean> {
  const { deps, pools, directory } = context;
  const environment = environmentOf(context);
  const ids = layers.map(({ id }) => id);
  const target = { environment, project: directory, installations: layers.map((one) => one.directory), ids };

  const wanted = JSON.stringify(target);
  const marker = await readText(context, markerOf(environment));
  if (marker === wanted) return false;

  // This record stays with the job when its environment is taken back.
  const record = `${environment}-installation`;
  const earlier = marker ?? (await readText(context, record));
  const hasOtherPackages = !ids.every((id) => earlier?.includes(id));
  // A job may have built its own version of a generated file.
  const generated = earlier === undefined ? "replace" : hasOtherPackages ? "add" : "keep";

  const key = pools.installations.keyOf(target.installations[0] ?? "");
  const isMissing = (await deps.files.stat(environment)) === undefined;
  const isNew = isMissing && !(await pools.environments.take(key, environment));
  const previous = propertiesOf(tryOrUndefined(() => JSON.parse(earlier ?? "")));
  const earlierPaths = stringsOf([previous.environment, previous.project]);
  await clone(context, layers, { ...target, generated, earlierPaths, isSpare: isMissing && !isNew });
  await replaceShared(deps.files, markerOf(environment), Buffer.from(wanted));

  async function writeRecord(): Promise<number> {
    await replaceShared(deps.files, record, Buffer.from(wanted));
    return (await deps.files.stat(record))?.changedAt ?? 0;
  }

  if (isMissing) await pools.environments.lend(environment, { key, isNew }, writeRecord);
  else await writeRecord();

  return hasOtherPackages;
}

async function readText({ deps }: PythonContext, path: string): Promise<string | undefined> {
  const content = await readShared(deps.files, path);
  return content instanceof Uint8Array ? Buffer.from(content).toString() : undefined;
}

async function clone(context: PythonContext, layers: readonly Layer[], request: object): Promise<void> {
  const { deps, base, interpreter } = context;
  await deps.files.makeDirectory(environmentOf(context));
  const shared = layers.map((layer) => layer.shared.map(({ path }) => path.slice(environmentFolder.length)));
  const argument = JSON.stringify({ ...request, shared, mayLink: interpreter.isConfined });
  const result = await new InstallCommands(context, "clone").run({
    args: [interpreter.path, "-I", "-S", "-c", programs["clone_environment.py"], argument],
    workingDir: "/",
    allowedPaths: base.allowedPaths ?? [],
    readOnlyPaths: layers.map(({ directory }) => directory),
    exemptBytes: sizeOf(layers),
  });
  if (result.isSuccess) return;

  const { cause, explanation } = diagnose(result.output);
  const problem = `could not create the virtual environment (${result.how})`;
  throw commandFailure("the dependencies", cause === "disk" ? explanation : problem, result);
}
