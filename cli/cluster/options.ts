import { type Command, Option } from "commander";

/** The kubectl flags that select a cluster and a namespace. */
export interface ClusterFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly namespace?: string;
}

/** The flags that select the cluster and the namespace. */
export const clusterOptions = (): readonly Option[] => [
  new Option("-n, --namespace <name>", "namespace to use (default: the context's namespace)"),
  new Option("--context <name>", "kubeconfig context to use (default: the current context)"),
  new Option(
    "--kubeconfig <file>",
    "path to the kubeconfig file (default: $KUBECONFIG, ~/.kube/config, or the Pod's service account)",
  ),
];

/** Adds the flags that select the cluster and the namespace. */
export function withClusterOptions(command: Command): Command {
  for (const option of clusterOptions()) command.addOption(option);
  return command;
}

/** Returns the arguments that select the same cluster and namespace in another command. */
export function clusterWords({ context, kubeconfig }: ClusterFlags, namespace: string): string[] {
  const options = { "-n": namespace, "--context": context, "--kubeconfig": kubeconfig };
  return Object.entries(options).flatMap(([flag, value]) => (value === undefined ? [] : [flag, value]));
}
