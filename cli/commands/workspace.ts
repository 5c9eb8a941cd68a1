import type { PersistentWorkspace } from "#api/kinds/persistent-workspace.ts";
import { persistentWorkspaces } from "#api/resources.ts";
import { savedArchive } from "#api/workspaces/save.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import { restoreWorkspace, waitForRestore, waitForSave } from "#sdk/runs/workspaces.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { addVerbs } from "../kinds/commands.ts";
import { kinds } from "../kinds/kinds.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt workspace` */
export const addWorkspace: AddCommand = (parent, env, end) => {
  const kind = kinds.persistentworkspaces;
  const group = parent.command(kind.command).summary(`show, restore and delete ${kind.titles}`);
  group.description(kind.record.description).showHelpAfterError(`     See ${env.invokedAs} ${kind.command} --help.`);
  addVerbs(kind, group, env, end);
  const command = group
    .command("restore")
    .summary("restore a saved workspace as a new workspace")
    .description(
      "Creates a workspace with the files and settings of a saved workspace, and waits until the files are restored. You need the use permission on the saved workspace.",
    )
    .argument("<NAME>", "name of the saved workspace")
    .argument("<NEW>", "name of the workspace to create")
    .action(async (name: string, newName: string, flags: ClusterFlags) =>
      end(await inCluster(flags, env, (cluster) => restore(name, newName, cluster))),
    );
  withExamples(withClusterOptions(command), env, "workspace restore", [
    ["Restore a workspace whose Pod was replaced", "workspace restore cache cache-2"],
  ]);
};

async function restore(name: string, newName: string, cluster: ClusterContext): Promise<ExitCode> {
  const { client, env, namespace } = cluster;
  if (await ignoreNotFound(client.of(persistentWorkspaces).get({ namespace, name: newName })))
    throw new CliError(`workspace ${newName} already exists`, {
      advice: "A restore creates a new workspace, so choose an unused name.",
      exitCode: exitCodes.rejected,
    });

  const source = await waitForSave(await client.of(persistentWorkspaces).get({ namespace, name }), cluster);
  const archive = savedArchive(source);
  if (archive === undefined) throw notSaved(source);

  const created = await restoreWorkspace(source, archive, newName, cluster);
  env.err.write(`Waiting for a Pod of Runtime ${source.spec.runtime} to restore the files\n`);
  const { status } = await waitForRestore(created, cluster);
  if (status?.restoreTime === undefined) {
    throw new CliError(`could not restore workspace ${name}: ${status?.message}`, {
      advice: `Delete workspace ${newName} before you try again.`,
    });
  }

  env.out.write(`Restored workspace ${name} as ${newName}\n`);
  return exitCodes.succeeded;
}

function notSaved({ metadata, status }: PersistentWorkspace): CliError {
  const error = status?.save?.error;
  return new CliError(`workspace ${metadata.name} is not saved${error ? `: ${error}` : ""}`, {
    advice:
      status?.phase === "Lost"
        ? "A workspace is saved only if its Runtime has an artifact store and its Pod is removed with notice. spec.saveWorkspaces must not be false."
        : "To save a workspace that still has its Pod, set its spec.save to true.",
  });
}
