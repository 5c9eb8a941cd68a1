import { artifactState, describeLifetime } from "#api/artifacts/expiry.ts";
import { readArtifactLifetime } from "#clients/artifact-owner.ts";
import { size } from "#sdk/text.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { deleteArtifacts } from "../cluster/delete-artifacts.ts";
import { type DownloadFlags, downloadAll, downloadArtifact } from "../cluster/download-artifacts.ts";
import { findHolder, listHeldArtifacts, longName } from "../cluster/find-artifacts.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { writeAs } from "../output/human-readable.ts";
import { tableLines } from "../output/table.ts";
import { type AddCommand, withExamples } from "./command.ts";

interface ListFlags extends ClusterFlags {
  readonly output?: string;
}

/** `krt artifact` */
export const addArtifact: AddCommand = (parent, env, end) => {
  const artifact = parent
    .command("artifact")
    .description("list, download and delete the artifacts of Runs and WorkflowRuns");
  artifact.showHelpAfterError(`     See ${env.invokedAs} artifact --help.`);
  const list = artifact
    .command("list")
    .alias("ls")
    .description(
      "Lists the artifacts of a Run or a WorkflowRun. A failed step's artifacts are named JOB/STEP/ARTIFACT. To list them after a Retry, pass the name of the step's earlier Run.",
    )
    .argument("<NAME>", "name of a Run or a WorkflowRun")
    .option("-o, --output <format>", "output format: json or name (default: a table)")
    .action(async (name: string, flags: ListFlags) => {
      end(await inCluster(flags, env, (cluster) => listArtifacts(name, flags.output, cluster)));
    });
  withExamples(withClusterOptions(list), env, "artifact list", [
    ["List the artifacts of a WorkflowRun", "artifact list ci-x7k2p"],
  ]);

  const download = artifact
    .command("download")
    .description(
      "Downloads an artifact, and verifies its size and digest. Without ARTIFACT, downloads all artifacts of the run into a directory. An interrupted download resumes where it stopped.",
    )
    .argument("<NAME>", "name of a Run or a WorkflowRun")
    .argument("[ARTIFACT]", "name of the artifact, JOB/ARTIFACT, or JOB/STEP/ARTIFACT for a failed step")
    .option(
      "--to <path>",
      "destination (default: the artifact's name, with .tar.gz appended for a directory that is not unpacked), or directory for all artifacts (default: the run's name)",
    )
    .option("--unpack", "unpack a directory artifact into a new or empty directory, instead of writing a .tar.gz file")
    .option("--overwrite", "replace files that already exist, but never a directory")
    .action(async (name: string, artifactName: string | undefined, flags: ClusterFlags & DownloadFlags) => {
      end(
        await inCluster(flags, env, (cluster) =>
          artifactName === undefined
            ? downloadAll(name, flags, cluster)
            : downloadArtifact(name, artifactName, flags, cluster),
        ),
      );
    });
  withExamples(withClusterOptions(download), env, "artifact download", [
    ["Download an artifact to a specific file", "artifact download ci-x7k2p build/dist.tgz --to /tmp/dist.tgz"],
    ["Unpack a directory artifact into the directory public", "artifact download ci-x7k2p site --unpack --to public"],
    ["Download all artifacts of a Workflow's latest run", "artifact download ci@latest --to results"],
  ]);

  const remove = artifact
    .command("delete")
    .description(
      "Deletes all artifacts of finished Runs or WorkflowRuns, including those of failed steps, batch jobs and called Workflows, and keeps the runs and their logs. You cannot undo this, or delete a single artifact. A Git commit stays until the last run that uses it is deleted. The next sweep of the store frees the space, except for the artifacts that another run uses. You need patch and delete on the run, or only patch if the Helm value policies.enabled is false. For a run that is only in the archive, you need delete on archivedworkflowruns/artifacts.",
    )
    .argument("<NAME...>", "names of Runs or WorkflowRuns")
    .action(async (names: string[], flags: ClusterFlags) => {
      end(await inCluster(flags, env, (cluster) => deleteAll(names, cluster)));
    });
  withExamples(withClusterOptions(remove), env, "artifact delete", [
    ["Delete the artifacts of a WorkflowRun", "artifact delete ci-x7k2p"],
  ]);
};

async function deleteAll(names: readonly string[], cluster: ClusterContext): Promise<ExitCode> {
  await deleteArtifacts(names, cluster);
  return exitCodes.succeeded;
}

async function listArtifacts(name: string, format: string | undefined, cluster: ClusterContext): Promise<ExitCode> {
  const { out, err } = cluster.env;
  if (format !== undefined && format !== "json" && format !== "name") {
    throw new CliError(`unsupported output format "${format}" for artifacts`, { advice: "Use -o json or -o name." });
  }

  const holder = await findHolder(name, cluster);
  const entries = await listHeldArtifacts(holder, cluster);
  const lifetime = await readArtifactLifetime(cluster.client, holder.object);
  const now = cluster.env.clock.now();
  if (format === "json")
    writeAs(
      format,
      out,
      `${JSON.stringify(
        entries.map(({ job, failedStep, ref }) => ({
          job,
          failedStep,
          ...ref,
          state: artifactState(ref, lifetime, now),
        })),
        undefined,
        2,
      )}\n`,
    );
  else if (format === "name") writeAs(format, out, entries.map((entry) => `${longName(entry)}\n`).join(""));
  else if (entries.length === 0) err.write(`${name} has no artifacts\n`);
  else {
    const notes = entries.map(({ ref }) => describeLifetime(ref, lifetime, now));
    const hasNotes = notes.some((note) => note !== "");
    const rows = entries.map((entry, index) => {
      const { type, sizeBytes, digest } = entry.ref;
      return [longName(entry), type, size(sizeBytes), digest, ...(hasNotes ? [notes[index] || "kept"] : [])];
    });
    out.write(
      tableLines(["NAME", "TYPE", "SIZE", "DIGEST", ...(hasNotes ? ["STATUS"] : [])], rows)
        .map((line) => `${line}\n`)
        .join(""),
    );
  }

  return exitCodes.succeeded;
}
