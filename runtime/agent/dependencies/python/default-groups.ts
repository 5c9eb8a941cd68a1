/** Installs the default groups of uv or Poetry, as a layer with only the packages that the job lacks. */
import { obtain } from "../obtain.ts";
import type { Cause } from "./failures.ts";
import { programs } from "./gen/programs.gen.ts";
import { identityOf } from "./interpreter.ts";
import { optionally } from "./optional.ts";
import type { OwnContext } from "./own-build.ts";
import { obtainOwnPackages } from "./own-packages.ts";
import type { OwnDetails } from "./own-plan.ts";
import { installPackages } from "./packages.ts";
import { firstLineOf, type PythonContext, PythonInstaller, StepFailedError } from "./python-installer.ts";
import { packageName } from "./requirements.ts";
import { readSealed, type Sealed } from "./summary.ts";
import { keyOfFiles } from "./visible-files.ts";

export interface GroupsContext extends Pick<OwnContext, "tool">, PythonContext {
  /** The project's own packages, if the default groups are selected. */
  readonly groupDetails: OwnDetails | undefined;
}

/** The installations that the job has without the groups. */
interface Base {
  readonly packages: Sealed;
  readonly own: Sealed | undefined;
}

export interface Layers {
  readonly installations: readonly Sealed[];
  /** Lines for the log of each job. */
  readonly notes: readonly string[];
  readonly isInstalled: boolean;
}

const subject = "the default dependency groups";
/** Another try can succeed after these failures, so they are not stored. */
const temporaryCauses: readonly Cause[] = ["network", "credentials", "missing", "disk", "unknown"];

const failureNote = (reason: string): string =>
  `Warning: the job continues without ${subject}. If it does not need them, set install.groups to []. The reason: ${reason}`;

/** A failure causes only a warning, because the workflow may not need the groups. */
export async function obtainDefaultGroups(context: GroupsContext, base: Base): Promise<Layers> {
  const groups = context.plan.defaultGroups;
  const without = (notes: readonly string[]) => ({ installations: [], notes, isInstalled: false });
  if (groups === undefined) return without([]);
  if ("problem" in groups) return without([failureNote(groups.problem)]);

  const selected = {
    ...context,
    plan: { ...context.plan, tool: undefined, fallback: undefined, expected: [], ...groups.plan },
  };
  const { value, failure } = await optionally(context, subject, async () => {
    const layer = await obtainLayer(selected, base);
    return { layer, locals: await obtainLocals(selected, base, groups.localNames) };
  });
  if (value === undefined) return without([failureNote(failure)]);

  const { layer, locals } = value;
  if (layer.notes.some((note) => note.startsWith(failureNote("")))) return without(layer.notes);

  const installations = [layer, ...(locals ? [locals] : [])].filter(({ versions }) => versions.length > 0);
  const notes = [...groups.plan.notes, ...layer.notes];
  return { installations, notes, isInstalled: true };
}

async function obtainLayer(context: PythonContext, base: Base): Promise<Sealed> {
  const { deps, interpreter, plan } = context;
  const { directory, steps, tool, fallback } = plan;
  const files = keyOfFiles(plan.files);
  // The project's own packages get another ID with each edit of the source, and another version with each release.
  const existing = [base.packages.id, base.own?.versions.map(packageName)];

  const installation = await obtain(context, {
    description: subject,
    inputs: ["python default groups", identityOf(interpreter), { directory, files, steps, tool, fallback }, existing],
    fill: (installer) => fill(context, new PythonInstaller(context, installer), base),
  });
  return readSealed(deps.files, installation);
}

async function fill(context: PythonContext, python: PythonInstaller, { packages, own }: Base): Promise<void> {
  const { deps, interpreter } = context;
  const request = { base: packages.directory, own: own?.versions ?? [], imagePackages: interpreter.imagePackages };
  const run = (action: "seed" | "trim") =>
    python.run("python3", subject, {
      args: [interpreter.path, "-c", programs["layer.py"], JSON.stringify({ ...request, action })],
      readOnlyPaths: [packages.directory],
      captures: true,
    });

  try {
    const { usesTool } = await installPackages(context, python, { subject, locals: [], seed: () => run("seed") });
    const kept = (await run("trim")).stdout.replaceAll(/\p{Cc}/gu, "").slice(0, 1000);
    const note = `Warning: ${subject} change no installed version, so the job has ${kept}. To resolve all versions together, list the groups in install.groups.`;
    await python.seal({ usesTool, notes: kept === "" ? [] : [note] });
  } catch (error) {
    if (!(error instanceof StepFailedError) || temporaryCauses.includes(error.kind)) throw error;

    // The failure is stored, because every job would otherwise repeat the downloads before it.
    await deps.files.remove(python.environment);
    await python.createEnvironment(subject);
    await python.seal({ usesTool: false, notes: [failureNote(firstLineOf(error).replaceAll(/\p{Cc}/gu, " "))] });
  }
}

/** Builds the workspace members and path dependencies that only the groups require. */
async function obtainLocals(context: GroupsContext, { packages, own }: Base, names: readonly string[]) {
  const { groupDetails, tool } = context;
  const installed = new Set([...packages.versions, ...(own?.versions ?? [])].map(packageName));
  if (groupDetails === undefined || tool === undefined || names.every((name) => installed.has(name))) return undefined;

  return obtainOwnPackages({ ...context, details: groupDetails });
}
