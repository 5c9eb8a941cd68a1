import { Option } from "commander";
import { maxItems, maxParallelism } from "#api/batches/limits.ts";
import type { BatchSpec } from "#api/kinds/batch.ts";
import { batches, runtimes } from "#api/resources.ts";
import { isForbidden } from "#kube/transport.ts";
import { mapTtlSeconds } from "#sdk/batches/batches.ts";
import { uploadFiles } from "#sdk/batches/input-files.ts";
import { itemFields } from "#sdk/batches/items.ts";
import { OutputFolder } from "#sdk/batches/output-folder.ts";
import { specOfWork } from "#sdk/batches/work.ts";
import { FunctionCodeError } from "#sdk/functions/code.ts";
import { uploadThroughApi } from "#sdk/source/upload.ts";
import { formatDuration } from "#util/duration.ts";
import { warnAboutLanguage } from "../advice/script-language.ts";
import { type FileFlags, readInputFiles, withFileErrors } from "../batches/files.ts";
import { followBatch } from "../batches/follow.ts";
import { batchArgs, type PlaceholderFlags, placeholderWarning } from "../batches/placeholders.ts";
import { type ItemFlags, readItems } from "../batches/read-items.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { codeReader } from "../functions/deploy.ts";
import { type AddCommand, duration, type LabelFlags, labelOption, wholeNumber, withExamples } from "./command.ts";
import { type ProgramFlags, programSettings, withProgramOptions } from "./program-options.ts";

interface Flags extends ClusterFlags, FileFlags, ItemFlags, LabelFlags, ProgramFlags, PlaceholderFlags {
  readonly runtime?: string;
  readonly handler?: string;
  readonly count?: number;
  readonly parallelism?: number;
  readonly jobs?: number;
  readonly timeout?: number;
  readonly retries?: number;
  readonly maxFailed?: number;
  readonly isolated?: true;
  readonly keepOrder?: true;
  readonly output?: "json";
  readonly name?: string;
  readonly detach?: true;
}

export const outputOption = () =>
  new Option("-o, --output <format>", "print each result as a line of JSON, instead of its output").choices(["json"]);

/** `krt map` */
export const addMap: AddCommand = (parent, env, end) => {
  const command = parent
    .command("map")
    .summary("run a command, a script or a handler for each line of input")
    .description(
      "Reads one item from each line of standard input, and runs a program for each item in a Batch. {} in an argument is " +
        "replaced with the item. Without {}, the item is the last argument. An item is never split or interpreted by a shell. " +
        "The output of each item is printed in one piece. The input is UTF-8, or UTF-16 with a byte order mark. " +
        "Blank lines are skipped. The exit code is 1 if any item failed, or if its output is incomplete. " +
        "With --input-files, the items are local files. With --output-dir, the files that the items create or change are saved locally. Without either flag or --keep-files, these files are discarded.",
    )
    .argument("[COMMAND...]", "command and its arguments, after --; with --file, the arguments for the script")
    .option("-r, --runtime <name>", "Runtime to use (default: bash, or the Runtime for the language of the handler)")
    .option("--file <file>", "script to run; with --handler, the file or folder that contains the handler")
    .option("--handler <function>", "call this function with each item, as FUNCTION or FILE.FUNCTION")
    .addOption(
      new Option("--count <number>", "use this many indexes, starting at 0, instead of reading items")
        .argParser(wholeNumber(0, maxItems))
        .conflicts(["json", "null"]),
    )
    .addOption(
      new Option("-I, --replace <string>", "use this placeholder for the item, instead of {}").conflicts("handler"),
    )
    .addOption(
      new Option("--expand", "also replace {.}, {/}, {//}, {/.} and {#}, as GNU parallel does").conflicts("handler"),
    )
    .option("--no-expand", "pass the placeholders of GNU parallel unchanged, without a warning")
    .addOption(
      new Option(
        "--input-files <paths...>",
        "upload these files, directories or patterns, and use each file as an item; - reads paths from standard input",
      ).conflicts(["count", "json"]),
    )
    .option(
      "--base-dir <directory>",
      "directory that the paths of the items are relative to (default: the deepest directory that contains all --input-files)",
    )
    .option("--output-dir <directory>", "save the files that the items create or change in this directory")
    .option("--keep-files", "store the files of the items, to fetch them later with krt batch results --output-dir")
    .option("--json", "read each line as a JSON value")
    .addOption(new Option("-0, --null", "read items that are separated by NUL bytes").conflicts("json"))
    .option(
      "-P, --parallelism <number>",
      "maximum number of items that run at the same time (default: all slots of the Runtime)",
      wholeNumber(1, maxParallelism),
    )
    // GNU parallel's name for --parallelism.
    .addOption(
      new Option("-j, --jobs <number>").argParser(wholeNumber(1, maxParallelism)).conflicts("parallelism").hideHelp(),
    )
    .option("--timeout <duration>", "time limit for each attempt of an item, e.g. 90s", duration)
    .option("--retries <number>", "number of times to retry a failed item (default: 0)", wholeNumber(0, 100))
    .option("--max-failed <number>", "stop when more than this many items have failed", wholeNumber(0, maxItems))
    .option("--isolated", "run each chunk of items in a fresh Pod, and delete the Pod afterwards")
    .option("-k, --keep-order", "print the results in the order of the items, instead of as they finish")
    .addOption(outputOption())
    .option("--name <name>", "name of the Batch (default: a generated name)")
    .addOption(labelOption("Batch"))
    .option("-d, --detach", "print the Batch's name and exit without waiting; the Batch is kept until you delete it")
    .passThroughOptions()
    .action(async (args: string[], flags: Flags) => {
      checkProgram(args, flags);
      const translated = batchArgs(args, flags);
      const warning = placeholderWarning(args, flags);
      if (warning !== undefined) env.err.write(`Warning: ${warning}\n`);

      end(await inCluster(flags, env, (cluster) => withFileErrors(map(translated, flags, cluster))));
    });
  withProgramOptions(command, "the program");
  withExamples(withClusterOptions(command), env, "map", [
    ["Run a command for each line of a file", "map -- curl -sI {} < urls.txt"],
    ["Compress local files, and save the results", "map --input-files logs --output-dir packed -- gzip"],
    ["Run a script for the indexes 0 to 999, and keep their order", "map --count 1000 -k --file simulate.sh"],
    [
      "Call the function score() in model.py with each JSON value",
      "map --json --file model.py --handler score < rows.jsonl",
    ],
  ]);
};

function checkProgram(args: readonly string[], flags: Flags): void {
  const { file, handler, detach, outputDir, replace = "{}" } = flags;
  if (flags.baseDir !== undefined && flags.inputFiles === undefined)
    throw new CliError("--base-dir requires --input-files");
  if (detach && outputDir !== undefined) {
    throw new CliError("--output-dir cannot be combined with --detach", {
      advice: "Use --keep-files, and fetch the files later with `krt batch results NAME --output-dir DIRECTORY`.",
    });
  }

  if (file === "-") throw new CliError("--file cannot be -", { advice: "Standard input has the items. Use a file." });
  if (handler !== undefined && (file === undefined || args.length > 0)) {
    throw new CliError("--handler requires --file, and cannot be combined with a command");
  }

  if (file === undefined && args.length === 1 && /\s.*/s.exec(args[0] ?? "")?.[0].includes(replace)) {
    throw new CliError("the command is a single argument, but no shell interprets it", {
      advice: `Remove the quotes. If you need a shell, pass the item as an argument: sh -c 'COMMAND "$1"' sh ${replace}`,
    });
  }

  if (file === undefined && args.length === 0) {
    throw new CliError("no command or script specified", {
      advice: "Specify a command after --, or a script with --file.",
    });
  }
}

async function map(args: readonly string[], flags: Flags, cluster: ClusterContext): Promise<ExitCode> {
  const { env, client, namespace } = cluster;
  const program = await buildBatchSpec(args, flags, cluster);
  if (!flags.handler) await warnAboutLanguage(flags.file, program.source?.inline, program.runtime, cluster);

  const { inputFiles, outputDir } = flags;
  const list = flags.count ?? (await (inputFiles ? readInputFiles(flags, env) : readItems(flags, env)));
  const isFiles = typeof list === "object" && "paths" in list;
  const isEmpty = typeof list === "number" ? list === 0 : (isFiles ? list.paths : list.bytes).length === 0;
  // Later commands expect the name of a detached Batch, and the output directory.
  if (isEmpty && !flags.detach) {
    if (outputDir !== undefined) new OutputFolder(outputDir);

    env.err.write("There are no items, so nothing was run.\n");
    return exitCodes.succeeded;
  }

  const runtime = await client
    .of(runtimes)
    .get({ namespace, name: program.runtime })
    .catch((error: unknown) => (isForbidden(error) ? undefined : Promise.reject(error)));
  const hasResults = runtime === undefined || runtime.spec.artifactStore !== undefined;
  if (!hasResults && program.keepFiles) {
    throw new CliError(`Runtime ${program.runtime} has no artifact store, so it cannot transfer files`, {
      advice: "Set spec.artifactStore in the Runtime.",
    });
  }

  if (!hasResults) {
    env.err.write(
      `Warning: Runtime ${program.runtime} has no artifact store, so the output of the items is not kept.\n`,
    );
  }

  const folder = outputDir === undefined ? undefined : new OutputFolder(outputDir);
  const send = uploadThroughApi(cluster, program.runtime);
  const items = await (isFiles ? uploadFiles(list, send, env.interrupted) : itemFields(list, send, env.interrupted));
  const created = await client.of(batches).create({
    metadata: {
      namespace,
      ...(flags.name === undefined ? { generateName: "map-" } : { name: flags.name }),
      ...(flags.label && { labels: flags.label }),
      ...(isFiles && { annotations: list.annotations }),
    },
    spec: { ...program, ...items },
  });
  if (!flags.detach) {
    const options = { hasResults, folder, outputDir, ordered: flags.keepOrder === true, json: flags.output === "json" };
    return withFileErrors(followBatch(created, options, cluster), exitCodes.failed);
  }

  env.out.write(`${created.metadata.name}\n`);
  return exitCodes.succeeded;
}

async function buildBatchSpec(args: readonly string[], flags: Flags, cluster: ClusterContext): Promise<BatchSpec> {
  const { runtime, file, handler, parallelism = flags.jobs, timeout, retries, maxFailed } = flags;
  const readScript = async (path: string) =>
    (await import("../manifests/read-text.ts")).readScript(path, cluster.env.files);
  const work = {
    runtime,
    args,
    ...programSettings(flags),
    ...(handler === undefined ? { script: file && (await readScript(file)) } : { code: file, handler }),
    ...(parallelism !== undefined && { parallelism }),
    ...(timeout !== undefined && { itemTimeout: formatDuration(timeout) }),
    ...(retries !== undefined && { backoffLimitPerIndex: retries }),
    ...(maxFailed !== undefined && { maxFailedIndexes: maxFailed }),
    ...((flags.keepFiles || flags.inputFiles || flags.outputDir !== undefined) && { keepFiles: true }),
    ...(flags.isolated && { isolation: "Pod" as const }),
    ...(!flags.detach && { ttlSecondsAfterFinished: mapTtlSeconds }),
  };
  return specOfWork(work, codeReader(cluster)).catch((error: unknown) => {
    throw error instanceof FunctionCodeError ? new CliError(error.problem, { advice: error.advice }) : error;
  });
}
