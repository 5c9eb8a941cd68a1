/** Reads and copies the unmodified files of a project. */
import { posix } from "node:path";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunArtifactInput } from "#api/kinds/run-inputs.ts";
import type { Files } from "#files/port.ts";
import type { FoundEntry } from "#files/trees.ts";
import { download } from "#runtime/artifacts/download.ts";
import { unpackDirectory } from "#runtime/artifacts/initial-files.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { readTarGz } from "#stores/read-tar.ts";
import { only } from "#stores/streams.ts";
import { sha256 } from "#util/hash.ts";
import { isInside } from "#util/paths.ts";
import { withStore } from "../artifacts/transfer.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import type { AgentDeps } from "../deps.ts";
import { InstallFailedError } from "./errors.ts";
import { hashesBelow, type Project, ProjectReader } from "./project.ts";

type Inputs = readonly RunArtifactInput[];

const maxReadInputBytes = 16 * 2 ** 20;

export interface ProjectSource {
  /** Identifies all files. */
  readonly digest: string;
  read(): Promise<Project>;
  /** Copies all files into an empty directory. */
  unpack(directory: string): Promise<void>;
}

/** The working directory would not do: a program can edit it, and would then choose the packages of other Runs. */
export function artifactSource(
  context: AttemptEffectDeps,
  attempt: Attempt,
  artifact: ArtifactRef,
  signal: AbortSignal,
): ProjectSource {
  const { deps, pools } = context;
  const limits = deps.artifactLimits.tree;
  const fromStore = <T>(transfer: (store: ArtifactStore) => Promise<T>) =>
    withStore(context, attempt.run, signal, async (store) => {
      if (store !== undefined) return transfer(store);
      throw new InstallFailedError("the Runtime has no artifactStore to read the source from");
    });

  async function read(store: ArtifactStore): Promise<Project> {
    const reader = new ProjectReader(limits);
    await download(store, artifact, signal, (bytes) =>
      readTarGz(bytes, async ({ path, type, sizeBytes, linkPath = "" }, content) => {
        if (type !== "Directory")
          await reader.add({ path, sizeBytes, ...(type !== "File" && { target: linkPath }) }, content);
      }),
    );
    return reader.project;
  }

  async function unpack(store: ArtifactStore, directory: string): Promise<void> {
    // An earlier try can have left some files.
    await deps.files.remove(directory);
    await unpackDirectory(deps.files, store, artifact, directory, {
      limits,
      signal,
      reserve: pools.disk.reserver(signal),
    });
  }

  return {
    digest: artifact.digest,
    read: () => fromStore(read),
    unpack: (directory) => fromStore((store) => unpack(store, directory)),
  };
}

/**
 * The source of a function, which has no artifact. A copy is checked, because a program could change the files.
 *
 * @param inputs the artifacts that were downloaded into the directory
 */
export async function directorySource(deps: AgentDeps, origin: string, inputs: Inputs): Promise<ProjectSource> {
  const project = await readDirectory(deps, origin, inputs);
  const digest = digestOf(project);

  async function unpack(directory: string): Promise<void> {
    const writer = await deps.trees.write(directory);
    try {
      for await (const entry of sourceEntries(deps, origin)) await writer.add(entry, readContent(entry));
    } finally {
      await writer.close();
    }

    if (digestOf(await readDirectory(deps, directory, inputs)) !== digest)
      throw new InstallFailedError("the source changed during the installation; do not let other Runs write to it");
  }

  return { digest, read: async () => project, unpack };
}

const digestOf = (project: Project): string => `sha256:${sha256(JSON.stringify(hashesBelow(project, ["."])))}`;

async function readDirectory(deps: AgentDeps, directory: string, inputs: Inputs): Promise<Project> {
  const reader = new ProjectReader(deps.artifactLimits.tree);
  for await (const entry of sourceEntries(deps, directory)) {
    // Reading a model or a data set would delay every replica, and its artifact identifies it.
    const input =
      entry.sizeBytes > maxReadInputBytes
        ? inputs.find(({ path }) => isInside({ path: entry.path, directory: path }))
        : undefined;
    if (input !== undefined) await reader.add(entry, only(Buffer.from(input.ref.digest)));
    else if (entry.kind !== "Directory") await reader.add(entry, readContent(entry));
  }

  return reader.project;
}

/** After a restart of the agent, the directory also has the results of installing and running the function. */
const notSource = /(^|\/)(\.git|__pycache__|node_modules)(\/|$)/;

async function* sourceEntries({ trees }: AgentDeps, directory: string): AsyncGenerator<FoundEntry> {
  for await (const entry of trees.read(directory)) if (!notSource.test(entry.path)) yield entry;
}

async function* readContent({ read, sizeBytes }: FoundEntry): AsyncGenerator<Uint8Array> {
  for (let position = 0; read !== undefined && position < sizeBytes; ) {
    const buffer = Buffer.allocUnsafe(Math.min(2 ** 20, sizeBytes - position));
    const count = await read(buffer, position);
    if (count === 0) return;

    position += count;
    yield buffer.subarray(0, count);
  }
}

/** The files that an installer can see. The key of its installation must cover exactly these. */
export interface InstallerFiles {
  /** Files and directories of the source, with their hashes. None of them may be below a link. */
  readonly copied: readonly (readonly [path: string, hash: string])[];
  /** Further files, with their texts. They replace copied files. */
  readonly written: Readonly<Record<string, string>>;
}

/** Creates a directory that has only the given files, so that a file that the key omits cannot affect the result. */
export async function stageFiles(
  files: Files,
  source: ProjectSource,
  { copied, written }: InstallerFiles,
  directory: string,
): Promise<void> {
  const all = `${directory}.all`;
  await files.makeDirectory(directory);
  if (copied.length > 0) {
    await files.makeDirectory(all);
    await source.unpack(all);
  }

  for (const [path] of copied) {
    await files.makeDirectory(posix.dirname(`${directory}/${path}`));
    await files.rename(`${all}/${path}`, `${directory}/${path}`);
  }

  await files.remove(all);

  await writeFiles(files, written, directory);
}

export async function writeFiles(
  files: Files,
  texts: Readonly<Record<string, string>>,
  directory: string,
): Promise<void> {
  for (const [path, text] of Object.entries(texts)) {
    await files.makeDirectory(posix.dirname(`${directory}/${path}`));
    await files.remove(`${directory}/${path}`);
    await files.writeFile(`${directory}/${path}`, Buffer.from(text));
  }
}
