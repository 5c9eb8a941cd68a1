/**
 * Connects the runner of a chunk to its attempt. The agent knows the chunk's items, but nothing about the rest of the
 * Batch.
 */

import { initialInputOf } from "#api/artifacts/initial-input.ts";
import { controllingBatch, firstSegmentOf } from "#api/batches/children.ts";
import { unpackIndexes } from "#api/batches/packed-indexes.ts";
import type { ChunkReport, ChunkSpec } from "#api/kinds/chunk.ts";
import type { Run } from "#api/kinds/run.ts";
import { isTree } from "#api/sources/folder.ts";
import type { RunFailureReason } from "#api/status/reasons.ts";
import { isFilesError } from "#files/port.ts";
import type { AttemptEvent } from "#machines/attempt/machine.ts";
import { withStore } from "#runtime/agent/artifacts/transfer.ts";
import type { Attempt, AttemptEffectDeps } from "#runtime/agent/attempts/attempt.ts";
import { writeStatus } from "#runtime/agent/attempts/attempt-status.ts";
import { executeRequest, killAttempt } from "#runtime/agent/attempts/execute.ts";
import { type PreparedAttempt, sourceDirectory } from "#runtime/agent/attempts/prepare.ts";
import type { RunMode } from "#runtime/agent/attempts/run-mode.ts";
import { withPackages } from "#runtime/agent/dependencies/context.ts";
import { providePackages } from "#runtime/agent/dependencies/provide.ts";
import { readsOf } from "#runtime/agent/reads/attempt-reads.ts";
import { findHandler } from "#runtime/agent/workers/handler.ts";
import { dependencyInstaller } from "#runtime/agent/workers/install.ts";
import { loadFailure } from "#runtime/agent/workers/load-failure.ts";
import { maxAnswerBytes, type WorkerPort } from "#runtime/agent/workers/worker-port.ts";
import { WorkerStarter } from "#runtime/agent/workers/worker-starter.ts";
import { type ExecuteRequest, ExecutionNotFoundError } from "#runtime/executor-client.ts";
import { textMask } from "#runtime/logs/text-mask.ts";
import { revealing, revealingLines } from "#runtime/outputs/revealing.ts";
import { ArtifactInvalidError, ArtifactMissingError, type ArtifactStore, StoreUnavailableError } from "#stores/port.ts";
import { parseDuration } from "#util/duration.ts";
import { errorMessage } from "#util/error-message.ts";
import { putSegment, type Segment } from "./batch-results.ts";
import { ChunkRunner } from "./chunk-runner.ts";
import { combine } from "./combine.ts";
import { copyResults } from "./copy-results.ts";
import { ItemDirectories } from "./item-directories.ts";
import { type ItemList, inlineItems, uploadedItems } from "./item-list.ts";
import { commandProgram, handlerProgram, type ItemProgram } from "./item-program.ts";
import { DiskBreachError, WorkerLostError, WorkerStartError } from "./item-worker.ts";
import { listArtifact } from "./list-artifact.ts";
import { SourceLinks } from "./source-links.ts";

type ChunkModeContext = AttemptEffectDeps & { readonly workers: Promise<WorkerPort> };

/** A chunk returns the items whose input files exceed this size, or a quarter of its disk limit, to the Batch. */
const maxStagedBytes = 64 * 1024 * 1024;

/** Rolling upgrade from 0.6.0: its controller requires `usesFiles`. */
const noItems = { succeeded: "", failed: "", held: "", segments: 0, startupMs: 0, workMs: 0, usesFiles: true };

/** Results are data, so the short values of Secrets that the Batch does not read, such as a port, must not change them. */
function resultMasking({ log }: Attempt) {
  const secrets = [...log.secrets, ...revealingLines(log.allSecrets)];
  return { secrets, mask: textMask(secrets) };
}

export const chunkMode = (context: ChunkModeContext, attempt: Attempt): RunMode => {
  let inputs: Omit<PreparedAttempt, "event"> = {};
  return {
    // The results that are not reported yet exist only in the agent's memory.
    isResumable: false,
    isService: false,
    // A chunk starts its workers as it needs them.
    async start(prepared) {
      inputs = prepared;
      return { type: "STARTED" };
    },
    follow: (control) => control.runEffect((signal) => runChunk(context, attempt, inputs, signal)),
  };
};

/** Runs the items of a chunk, and leaves its report in `attempt.chunk`. Items that fail do not fail the Run. */
async function runChunk(
  context: ChunkModeContext,
  attempt: Attempt,
  prepared: Omit<PreparedAttempt, "event">,
  signal: AbortSignal,
): Promise<AttemptEvent> {
  const { deps } = context;
  const spec = attempt.run.spec.mode?.task?.chunk;
  const batchUid = controllingBatch(attempt.run)?.uid;
  if (spec === undefined || batchUid === undefined) {
    return { type: "FAILED", reason: "StartFailed", message: "only the Runs of a Batch can have a chunk" };
  }

  const plain = executeRequest(deps, attempt, prepared);
  const runsItems = spec.items?.artifact === undefined && spec.combine === undefined && spec.copy === undefined;
  const provided = runsItems ? await providePackages(context, attempt, plain, signal) : plain;
  if ("type" in provided) return provided;

  const { script, ...base } = provided;
  const store = (position: number, segment: Segment) =>
    withStore(context, attempt.run, signal, async (opened) => {
      if (opened) await putSegment(opened, batchUid, firstSegmentOf(spec.number) + position, segment, signal);
    });
  async function checkpoint(report: ChunkReport): Promise<void> {
    const chunk = { ...report, ...(await readsOf(deps, attempt)) };
    const isDone = ({ status }: Run) => status?.chunk !== undefined;
    const written = await writeStatus(context, attempt, () => ({ type: "CHECKPOINT", chunk }), isDone);
    if (written.kind === "written") attempt.noteWrite(written.run);
  }

  const withRequiredStore = <T>(transfer: (store: ArtifactStore) => Promise<T>) =>
    withStore(context, attempt.run, signal, (opened) =>
      opened ? transfer(opened) : Promise.reject(new ArtifactInvalidError("the Runtime has no artifactStore")),
    );
  const artifact = spec.items?.artifact;
  const { copy } = spec;
  try {
    if (artifact !== undefined) {
      const listed = await withRequiredStore((opened) =>
        listArtifact(opened, artifact, deps.artifactLimits.tree, spec.items),
      );
      attempt.chunk = { ...noItems, listed };
      return { type: "EXIT", exitCode: 0 };
    }

    if (copy !== undefined) {
      await withRequiredStore((opened) => copyResults(opened, copy, batchUid, signal));
      attempt.chunk = { ...noItems, copied: true };
      return { type: "EXIT", exitCode: 0 };
    }

    if (spec.combine !== undefined) {
      const request = { ...spec, ...spec.combine, batchUid, limits: deps.artifactLimits, clock: deps.clock };
      attempt.chunk = { ...noItems, artifacts: await withRequiredStore((opened) => combine(opened, request)) };
      return { type: "EXIT", exitCode: 0 };
    }

    const list = await loadItems(context, attempt.run, spec, signal);
    const { format, contents = [] } = spec.items ?? {};
    const root = `${attempt.layout.attemptDirectory}/items`;
    const hasDirectories = spec.keepFiles || format === "Files";
    const sourceLinks = hasDirectories ? await prepareSourceLinks(context, attempt) : undefined;
    const directories = hasDirectories
      ? new ItemDirectories({
          files: deps.files,
          root,
          sourceLinks,
          batchUid,
          limits: deps.artifactLimits.tree,
          reveals: revealing(attempt.log.allSecrets),
          reserve: context.pools.disk.reserver(signal),
          withStore: withRequiredStore,
        })
      : undefined;
    const maxBytes = Math.min(maxStagedBytes, (base.limits?.disk || Number.POSITIVE_INFINITY) / 4);
    const items = (format === "Files" && directories?.takeInputs(list, contents, maxBytes)) || list;
    const program = await prepareProgram(context, attempt, spec, { base, script }, signal);
    attempt.chunk = await new ChunkRunner({
      deps,
      base: program.packages === undefined ? base : withPackages(base, program.packages),
      spec,
      signal,
      program,
      directory: attempt.layout.attemptDirectory,
      directories,
      itemsRoot: directories && root,
      itemTimeoutMs: parseDuration(spec.itemTimeout),
      readIntervalMs: readIntervalOf(spec),
      masking: resultMasking(attempt),
      store: deps.store && store,
      checkpoint,
      killLeftovers: () => killAttempt(deps, attempt.id, "cancelled", signal),
    }).run(sourceLinks?.fitting(items) ?? items);
    return { type: "EXIT", exitCode: 0 };
  } catch (error) {
    signal.throwIfAborted();
    const message = subjectOf(spec) + errorMessage(error);
    return { type: "FAILED", ...(loadFailure(error) ?? { reason: reasonOf(error), message }) };
  } finally {
    await attempt.log.end(attempt.run, attempt.layout);
  }
}

/** Returns the start of the error message of a chunk that has no items. */
function subjectOf({ items, copy, combine }: ChunkSpec): string {
  if (items?.artifact) return `the items in artifact "${items.artifact.name}": `;
  if (copy) return "copying the results of the kept items: ";
  return combine ? "combining the results: " : "";
}

async function prepareSourceLinks(
  { deps }: AttemptEffectDeps,
  { run, layout }: Attempt,
): Promise<SourceLinks | undefined> {
  return initialInputOf(run.spec) && SourceLinks.read(deps.files, layout.workingDirectory, deps.artifactLimits.tree);
}

/**
 * Reading a worker less often saves CPU time. A handler prints results faster, and must not fill its pipe in one
 * interval.
 */
function readIntervalOf({ handler, itemTimeout, maxFailed }: ChunkSpec): number {
  // More items would start after the limit was reached.
  if (maxFailed !== undefined) return 0;

  const timeoutMs = parseDuration(itemTimeout) ?? Number.POSITIVE_INFINITY;
  return Math.min(handler === undefined ? 100 : 40, Math.floor(timeoutMs / 20));
}

function reasonOf(error: unknown): RunFailureReason {
  if (error instanceof DiskBreachError) return error.reason;
  if (error instanceof WorkerStartError) return "StartFailed";
  if (error instanceof ArtifactInvalidError) return "ArtifactInvalid";
  if (error instanceof ArtifactMissingError) return "ArtifactInputFailed";
  if (error instanceof StoreUnavailableError) return "ArtifactStoreUnavailable";
  if (error instanceof WorkerLostError || error instanceof ExecutionNotFoundError || isFilesError(error)) {
    return "AttemptLost";
  }

  return "StartFailed";
}

async function loadItems(
  context: AttemptEffectDeps,
  run: Run,
  spec: ChunkSpec,
  signal: AbortSignal,
): Promise<ItemList> {
  const indexes = unpackIndexes(spec.indexes);
  const { upload, format } = spec.items ?? {};
  if (upload === undefined) return inlineItems(indexes, spec.items);
  return withStore(context, run, signal, async (store) => {
    try {
      if (store === undefined) throw new ArtifactInvalidError("the Runtime has no artifactStore");
      return await uploadedItems(store, upload, indexes, format === "JSON");
    } catch (error) {
      if (!(error instanceof ArtifactInvalidError || error instanceof ArtifactMissingError)) throw error;
      throw new WorkerStartError(`items.upload: ${error.message}`);
    }
  });
}

async function prepareProgram(
  context: ChunkModeContext,
  attempt: Attempt,
  { handler, interpreter = [] }: ChunkSpec,
  { base, script }: { readonly base: ExecuteRequest; readonly script: string | undefined },
  signal: AbortSignal,
): Promise<ItemProgram> {
  const { deps, workers: port } = context;
  const { files } = deps;
  const { run, layout, log, id } = attempt;
  if (handler === undefined) {
    if (script === undefined) return commandProgram([], base.args);

    const [info, head] = await Promise.all([files.stat(script), files.readFile(script, 2)]).catch(() => []); // a link
    const isProgram = Buffer.from(head ?? []).toString() === "#!" && ((info?.mode ?? 0) & 0o100) !== 0;
    return commandProgram([...(isProgram ? [] : interpreter), script], base.args);
  }

  const directory = sourceDirectory(run.spec, layout);
  const found = await findHandler(files, directory, handler);
  if (!isTree(run.spec.source)) return handlerProgram(found);

  const { attemptDirectory: programs, inputs } = layout;
  const starter = new WorkerStarter({
    ...deps,
    port,
    base,
    programs,
    inputs,
    log: log.open(id),
    maxAnswerBytes,
    signal,
  });
  const install = dependencyInstaller(context, attempt, base);
  return handlerProgram(await install(found, { note: (line) => starter.note(line), signal }));
}
