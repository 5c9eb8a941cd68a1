/** Prints the results of a Batch. */
import { maxItemOutputBytes } from "#api/batches/limits.ts";
import { outputDamage } from "#api/batches/output-damage.ts";
import type { BatchInfo, ItemResult } from "#api/gateway/batches.ts";
import type { Batch } from "#api/kinds/batch.ts";
import { ErrorGrouper } from "#sdk/batch-errors.ts";
import { batchInfoOf, changeBatch } from "#sdk/batches/batches.ts";
import type { OutputFolder } from "#sdk/batches/output-folder.ts";
import { type ResultOptions, resultPages, watchBatch } from "#sdk/batches/results.ts";
import { printable } from "#sdk/text.ts";
import { wasAbortedBy } from "../aborted.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { onInterrupt } from "../cluster/interrupt.ts";
import type { Environment, Output } from "../environment.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { errorLines } from "./errors.ts";
import { fileCount, reportSaved } from "./files.ts";
import { count, Progress } from "./progress.ts";

export interface PrintOptions extends ResultOptions {
  /** Whether to print each result as a line of JSON, instead of its output. */
  readonly json?: boolean | undefined;
}

interface PrintedPage {
  /** The results that have an error. */
  readonly failures: readonly ItemResult[];
  /** Whether the output of an item was printed incompletely, which a pipeline can detect only by the exit code. */
  readonly isDamaged: boolean;
  /** The number of files that the results list. */
  readonly files: number;
  /** Whether any item has printed to standard output or returned a value. */
  readonly hasOutput: boolean;
}

/** Prints one page in few writes, and keeps the output of each item together. */
export function printPage(page: Iterable<string>, { json }: PrintOptions, { out, err }: Environment): PrintedPage {
  let target: Output = out;
  let text = "";
  function print(output: Output, more: string): void {
    if (more === "") return;
    if (output !== target && text !== "") target.write(Buffer.from(text));

    // The progress line would overwrite an unfinished line.
    text = (output === target ? text : "") + more + (output.isTerminal && !more.endsWith("\n") ? "\n" : "");
    target = output;
  }

  const failures: ItemResult[] = [];
  let isDamaged = false;
  let files = 0;
  let hasOutput = false;
  for (const line of page) {
    const result = JSON.parse(line) as ItemResult;
    const { index, stdout = "", stderr = "", value } = result;
    if (result.error !== undefined) failures.push(result);

    files += (result.files ?? result.error?.files)?.length ?? 0;
    hasOutput ||= stdout !== "" || (value ?? null) !== null;
    print(out, json ? `${line}\n` : stdout);
    if (!json) print(err, stderr);

    const damage = json ? outputDamage(result) : damageOf(result);
    isDamaged ||= damage !== undefined;
    if (damage !== undefined) print(err, `krt: the output of item ${index} ${damage}\n`);
    if (json || value === undefined || value === null) continue;

    // The value is the last field. It is printed as it was stored, because parsing rounds large integers.
    print(out, `${typeof value === "string" ? value : valueIn(line, result)}\n`);
  }

  if (text !== "") target.write(Buffer.from(text));
  return { failures, isDamaged, files, hasOutput };
}

function damageOf(result: ItemResult): string | undefined {
  const { truncated, value } = result;
  if (truncated && result.error !== undefined)
    return `exceeded ${maxItemOutputBytes / 1024} KiB, so only its beginning and its end were kept`;
  if (typeof value === "string" && !value.isWellFormed())
    return "is not valid Unicode, so some characters were replaced; use -o json";
  return outputDamage(result);
}

function valueIn(line: string, { value: _, ...others }: ItemResult): string {
  return line.slice(JSON.stringify(others).length + '"value":'.length, -1);
}

export const failureLine = ({ index, error }: ItemResult, message = error?.message): string =>
  printable(`item ${index} (${error?.item}): ${message}`);

/** Follows a Batch that this command has created. Ctrl-C cancels it. */
export async function followBatch(
  created: Batch,
  options: PrintOptions & { readonly hasResults: boolean; readonly folder: OutputFolder | undefined },
  cluster: ClusterContext,
): Promise<ExitCode> {
  const { env } = cluster;
  const { name } = created.metadata;
  const { folder, outputDir = "DIRECTORY" } = options;
  const progress = new Progress(env);
  const abortController = new AbortController();
  const { signal } = abortController;
  const errors = new ErrorGrouper();
  let latest = created;
  let isDamaged = false;
  let files = 0;
  let hasOutput = false;
  const onChange = (batch: Batch) => {
    latest = batch;
    progress.update(batchInfoOf(batch));
  };

  const end = () => changeBatch(name, { cancel: true }, cluster);
  const onPrompt = (isOpen: boolean) => progress.pause(isOpen);
  const unsubscribe = onInterrupt(
    { subject: `Batch ${name}`, verb: ["Cancel", "Cancelling"], end, onPrompt },
    cluster,
    abortController,
  );
  try {
    if (!options.hasResults) await watchBatch(created, { signal }, cluster, onChange);

    const pages = options.hasResults ? resultPages(created, { ...options, signal }, cluster, onChange) : undefined;
    for await (const page of (pages && folder?.saving(pages, created, cluster, signal)) ?? pages ?? []) {
      progress.hide();
      const printed = printPage(page, options, env);
      for (const result of printed.failures) errors.add(result);
      isDamaged ||= printed.isDamaged;
      files += printed.files;
      hasOutput ||= printed.hasOutput;
      progress.show();
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    unsubscribe();
    progress.pause(true);
  }

  const batch = batchInfoOf(latest);
  const fetch = `\`${env.invokedAs} batch results ${name} --follow --output-dir ${outputDir}\``;
  if (folder && signal.aborted) {
    env.err.write(`Not all files were saved. To fetch them, run ${fetch}.\n`);
    return exitCodes.interrupted;
  }

  if (folder && !reportSaved(folder, outputDir, env)) isDamaged = true;
  if (!folder && files > 0) env.err.write(`The items wrote ${fileCount(files)}. To fetch them, run ${fetch}.\n`);
  if (!batch.done) env.err.write(`To follow Batch ${name}, run \`${env.invokedAs} batch results ${name} --follow\`.\n`);
  else if (batch.phase !== "Succeeded" || env.err.isTerminal) env.err.write(summary(batch, errors, options, env));
  // Users of xargs expect to find such files in their current directory.
  if (env.err.isTerminal && batch.phase === "Succeeded" && options.hasResults && !hasOutput && !created.spec.keepFiles)
    env.err.write("The items had no output. If they write files, add --output-dir to keep these files.\n");
  if (folder && batch.done && batch.phase !== "Succeeded") env.err.write(`Then fetch their files with ${fetch}.\n`);
  if (batch.phase === "Succeeded") return isDamaged ? exitCodes.failed : exitCodes.succeeded;

  const wasInterrupted = !batch.done || wasAbortedBy(env.interrupted, "SIGINT", "SIGTERM", "SIGHUP");
  return wasInterrupted ? exitCodes.interrupted : exitCodes.failed;
}

/** Returns the counts of a Batch that has ended and, if some items did not finish, the cause. */
export function outcomeLines({ name, completions, succeeded, failed, message }: BatchInfo): string[] {
  const notRun = completions - succeeded - failed;
  const counts = [
    `${count(succeeded)} succeeded`,
    failed > 0 && `${count(failed)} failed`,
    notRun > 0 && `${count(notRun)} did not finish`,
  ];
  return [`Batch ${name}: ${counts.filter(Boolean).join(", ")}.`, ...(notRun > 0 ? [`  ${message}`] : [])];
}

function summary(
  batch: BatchInfo,
  errors: ErrorGrouper,
  { hasResults }: { readonly hasResults: boolean },
  { invokedAs: krt }: Environment,
): string {
  const { name, phase, failed, failedIndexes } = batch;
  const lines = [
    ...outcomeLines(batch),
    ...errorLines(errors.summary(failed)),
    failed > 0 && !hasResults && `  failed indexes: ${failedIndexes}`,
    failed > 1 && hasResults && `To see each failed item, use \`${krt} batch results ${name} --failed\`.`,
    phase !== "Succeeded" && `To run these items again, use \`${krt} batch retry ${name}\`.`,
  ];
  return `${lines.filter(Boolean).join("\n")}\n`;
}
