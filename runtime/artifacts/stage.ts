import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { checkRelativePath, withoutDotPrefix } from "#api/validation/paths.ts";
import type { RunLayout } from "#files/layout.ts";
import { type FileInfo, type Files, FilesError, isFilesError } from "#files/port.ts";
import { type ClaimSpace, unlimitedSpace } from "#files/space.ts";
import { download } from "#runtime/artifacts/download.ts";
import {
  type InitialOptions,
  stageInitialFiles,
  type UnpackOptions,
  unpackArtifact,
  unpackDirectory,
} from "#runtime/artifacts/initial-files.ts";
import { applyMerge, planMerge } from "#runtime/artifacts/merge.ts";
import { fileDigest, sameContent, sameTree } from "#runtime/artifacts/same-content.ts";
import { noteStaged, stagedBy } from "#runtime/artifacts/staged-record.ts";
import { executableMode, stagedFileMode } from "#runtime/artifacts/unpack.ts";
import {
  ArtifactInvalidError,
  ArtifactMissingError,
  type ArtifactStore,
  StoreRefusedError,
  StoreUnavailableError,
} from "#stores/port.ts";
import { parseTime } from "#util/time.ts";

export interface ArtifactInput {
  readonly ref: ArtifactRef;
  /** Destination, relative to the working directory. */
  readonly path: string;
  /** Whether the artifact has the initial files of the working directory. */
  readonly initial?: boolean;
}

export interface StageRequest extends Omit<UnpackOptions, "onFile">, Pick<InitialOptions, "onInitialFiles"> {
  readonly inputs: readonly ArtifactInput[];
  readonly layout: RunLayout;
  /**
   * Identifies who stages the inputs. A destination that the same owner staged earlier is replaced. It is an opaque
   * string that is the same for all attempts of a step. For a Run without a workflow, it is the Run's UID.
   */
  readonly owner: string;
}

/**
 * An input cannot be staged, and the message names it. The Run fails permanently with the reason ArtifactInputFailed.
 */
export class ArtifactInputError extends Error {
  override readonly name = "ArtifactInputError";
}

/**
 * Stages a Run's artifact inputs in order. Each is downloaded and checked next to the working directory and then
 * renamed into it, so a Run never sees a partial input. It can be called again after a store failure.
 *
 * @param store absent if the Runtime has no store, in which case there must be no inputs.
 * @throws ArtifactInputError (not retryable), StoreUnavailableError (retryable), or the signal's reason.
 */
export async function stageInputs(
  files: Files,
  store: ArtifactStore | undefined,
  request: StageRequest,
): Promise<void> {
  const [first] = request.inputs;
  const scratch = `${request.layout.inputs}/initial`;
  let isUsed = false;
  async function originalOf(path: string): Promise<string | undefined> {
    if (!first?.initial || store === undefined) return undefined;
    if (!isUsed) {
      isUsed = true;
      await files.remove(scratch);
      await unpackDirectory(files, store, first.ref, scratch, request);
    }

    return `${scratch}/${path}`;
  }

  try {
    await stageEach(files, store, { ...request, originalOf });
  } finally {
    if (isUsed) await files.remove(scratch).catch(() => {}); // it is removed with the attempt's directory at the latest
  }
}

interface StageContext extends StageRequest {
  /** Returns the location of `path` in an unchanged copy of the Run's initial files, if it has any. */
  originalOf(path: string): Promise<string | undefined>;
}

async function stageEach(files: Files, store: ArtifactStore | undefined, request: StageContext): Promise<void> {
  const taken = new Set<string>();
  for (const [index, input] of request.inputs.entries()) {
    const label = input.initial
      ? `the initial files of the working directory (artifact "${input.ref.name}")`
      : `spec.artifactInputs[${index}] ("${input.ref.name}" to "${input.path}")`;
    const path = withoutDotPrefix(input.path);
    const incoming = `${request.layout.inputs}/${index}`;
    try {
      if (store === undefined) {
        throw new ArtifactInvalidError(
          "the Runtime has no artifactStore; set spec.artifactStore to the store that contains the artifact",
        );
      }

      if (taken.has(path))
        throw new ArtifactInvalidError("another artifact input has the same path; choose a different path");

      taken.add(path);
      await files.remove(incoming);
      if (input.initial) await stageInitialFiles(files, store, input.ref, incoming, request);
      else await stageOne(files, store, request, { ref: input.ref, path }, incoming);
    } catch (error) {
      throw inputError(label, error);
    } finally {
      await files.remove(incoming).catch(() => {}); // it is removed with the attempt's directory at the latest
    }
  }
}

async function stageOne(
  files: Files,
  store: ArtifactStore,
  request: StageContext,
  { ref, path }: ArtifactInput,
  incoming: string,
): Promise<void> {
  const { layout, owner, limits, signal, reserve = unlimitedSpace } = request;
  const violation = checkRelativePath(path);
  if (violation !== undefined) throw new ArtifactInvalidError(`${violation.message}; ${violation.advice}`);

  const destination = `${layout.workingDirectory}/${path}`;
  const existing = await files.stat(destination);
  const isOwned = existing !== undefined && (await stagedBy(files, layout.staged, path, owner));
  const original = existing && (await request.originalOf(path));
  const complete = `${incoming}/received`;
  if (ref.type === "Directory" && existing?.kind === "Directory" && original && (await isDirectory(files, original))) {
    await unpackArtifact(files, store, ref, complete, request);
    const merge = { received: complete, destination, original, isOwned, limits, signal };
    const paths = await Array.fromAsync(planMerge(files, merge));
    await noteStaged(files, layout.staged, path, owner);
    return applyMerge(files, merge, paths);
  }

  // A project can contain a placeholder or an old result at the destination. Replacing it loses no work.
  const isUnchanged =
    existing?.kind === ref.type && original !== undefined && (await sameContent(files, original, destination, limits));
  const isProtected = existing !== undefined && !isOwned && !isUnchanged;
  if (isProtected) {
    if (existing.kind !== ref.type) throw occupied(existing);
    if (ref.type === "File") {
      if (existing.sizeBytes === ref.sizeBytes && (await fileDigest(files, destination)) === ref.digest) return;
      throw occupied(existing);
    }
  }

  await files.makeDirectory(incoming);
  if (ref.type === "File") {
    await reserve(ref.sizeBytes, (claim) => receive(files, store, ref, complete, { signal, claim }));
  } else {
    await unpackArtifact(files, store, ref, complete, request);
    if (isProtected) {
      if (await sameTree(files, complete, destination, limits)) return;
      throw occupied(existing);
    }
  }

  await makeParent(files, destination, layout.workingDirectory);
  await noteStaged(files, layout.staged, path, owner); // record it first, so that its owner is known after a crash
  if (existing !== undefined) await files.rename(destination, `${incoming}/old`);

  await files.rename(complete, destination);
}

export async function isDirectory(files: Files, path: string): Promise<boolean> {
  try {
    return (await files.stat(path))?.kind === "Directory";
  } catch (error) {
    if (isFilesError(error, "WrongKind", "Unsafe")) return false; // a parent is a file or a link
    throw error;
  }
}

type StoredRef = Omit<ArtifactRef, "name" | "type">;

/** Downloads a reference into a new file, and verifies the data against the reference. */
export function receive(
  files: Files,
  store: ArtifactStore,
  ref: StoredRef,
  into: string,
  { signal, claim }: { readonly signal: AbortSignal | undefined; readonly claim: ClaimSpace },
): Promise<void> {
  return download(store, ref, signal, async (bytes) => {
    const writer = await files.createFile(into, ref.executable ? executableMode : stagedFileMode);
    try {
      for await (const chunk of bytes) {
        await claim(chunk.length);
        await writer.write(chunk);
      }

      const modifiedAt = parseTime(ref.modifiedAt);
      if (modifiedAt !== undefined) await writer.setModifiedAt(modifiedAt);
    } finally {
      await writer.close();
    }
  });
}

async function makeParent(files: Files, destination: string, workingDirectory: string): Promise<void> {
  const parent = destination.slice(0, destination.lastIndexOf("/"));
  if (parent !== workingDirectory) await files.makeDirectory(parent);
}

function occupied({ kind }: FileInfo): ArtifactInvalidError {
  const label = kind === "Other" ? "a special file" : `a ${kind === "Symlink" ? "link" : kind.toLowerCase()}`;
  return new ArtifactInvalidError(
    `${label} with different content already exists; choose another path, or remove it in an earlier step`,
  );
}

function inputError(label: string, error: unknown): unknown {
  const final =
    error instanceof ArtifactInvalidError || error instanceof ArtifactMissingError || error instanceof FilesError;
  if (final) return new ArtifactInputError(`${label}: ${error.message}`, { cause: error });
  if (error instanceof StoreUnavailableError) {
    const Kind = error instanceof StoreRefusedError ? StoreRefusedError : StoreUnavailableError;
    return new Kind(`${label}: ${error.message}`, { cause: error });
  }

  return error;
}
