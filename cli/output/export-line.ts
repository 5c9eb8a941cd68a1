import { shellArgument } from "#util/shell-quote.ts";

/** Returns the command that selects a kubeconfig. */
export const exportLine = (kubeconfig: string): string => `export KUBECONFIG=${shellArgument(kubeconfig)}`;
