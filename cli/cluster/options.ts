import { type Command, Option } from "commander";

/** How a command finds its cluster: the flags of kubectl. */
export interface ClusterFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly namespace?: string;
}

/** The flags that select the cluster and the namespace. */
export const clusterOptions = (): readonly Option[] => [
  new Option("-n, --namespace <name>", "namespace (default: that of the context)"),
  new Option("--context <name>", "context of the kubeconfig (default: the current one)"),
  new Option(
    "--kubeconfig <file>",
    "kubeconfig (default: $KUBECONFIG, ~/.kube/config, or the service account of a Pod)",
  ),
];

/** Adds the flags that select the cluster and the namespace. */
export function withClusterOptions(command: Command): Command {
  for (const option of clusterOptions()) command.addOption(option);
  return command;
}
