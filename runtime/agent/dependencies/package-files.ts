/** Finds the files of the source from which packages were made. They count as opened by every Run that gets them. */
import { Type } from "@sinclair/typebox";
import { checkSchema } from "#api/schema/check.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { InstallContext } from "./context.ts";
import type { Project } from "./project.ts";
import type { InstallerFiles } from "./source.ts";

/** @param paths undefined if they are not known, so that every file counts */
export function notePackageFiles({ attempt }: InstallContext, paths: readonly string[] | undefined): void {
  attempt.packageFiles = paths && attempt.packageFiles?.union(new Set(paths));
}

export const copiedPaths = (files: InstallerFiles | undefined): string[] => files?.copied.map(([path]) => path) ?? [];

/** Returns a project that adds the path of each text that a planner reads to `read`. */
export function recordingTexts(project: Project, read: string[]): Project {
  const texts = new Map(project.texts);
  texts.get = (path) => {
    read.push(path);
    return project.texts.get(path);
  };
  return { ...project, texts };
}

/** An installation lists the files that its build has opened, because other Runs and Pods use it without a build. */
const openedFile = "opened-files.json";
const maxOpenedBytes = 4 * 1024 * 1024;
const Paths = Type.Array(Type.String());

/** Call this when the source has been unpacked for a build. After a second call, every file counts. */
export async function observeBuild({ deps, source }: InstallContext, project: string): Promise<void> {
  const { hashes, links } = await source.read();
  const paths = [...hashes.keys()].filter((path) => !links.has(path)).sort();
  await deps.sourceReads?.start(project, project, { paths, opened: [] });
}

/** Runs a build that calls {@link observeBuild}, and lists the opened files in its installation. */
export async function recordBuild<T>(
  { deps: { files, sourceReads } }: InstallContext,
  { project, directory }: { readonly project: string; readonly directory: string },
  build: () => Promise<T>,
): Promise<T> {
  try {
    const result = await build();
    const state = await sourceReads?.stateOf(project, project);
    const opened = state?.opened.map((position) => state.paths[position]);
    await files.remove(`${directory}/${openedFile}`);
    if (opened) await files.writeFile(`${directory}/${openedFile}`, Buffer.from(JSON.stringify(opened)));
    return result;
  } finally {
    await sourceReads?.release(project);
  }
}

/** An installation of 0.6.0 has no list. */
export async function noteBuildFiles(context: InstallContext, installation: string): Promise<void> {
  const bytes = await context.deps.files.readFile(`${installation}/${openedFile}`, maxOpenedBytes).catch(() => []);
  const paths: string[] = tryOrUndefined(() => JSON.parse(Buffer.from(bytes).toString()));
  notePackageFiles(context, checkSchema(Paths, paths) === undefined ? paths : undefined);
}
