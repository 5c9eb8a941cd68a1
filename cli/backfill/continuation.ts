import type { ClusterContext } from "../cluster/context.ts";
import { shellWord } from "../output/shell-word.ts";
import type { BackfillFlags } from "./prepare.ts";

/** Returns the command line of a backfill. `--rerun` is omitted, because it would repeat the runs that have already been repeated. */
export function continuationCommand(name: string, flags: BackfillFlags, { env, namespace }: ClusterContext): string {
  const options = {
    "--from": flags.from,
    "--to": flags.to,
    "--rerun-before": flags.rerunBefore,
    "--entry": flags.entry,
    "--max-active": flags.maxActive,
    "-n": namespace,
    "--context": flags.context,
    "--kubeconfig": flags.kubeconfig,
  };
  const words = Object.entries(options).flatMap(([flag, value]) => (value === undefined ? [] : [flag, `${value}`]));
  return [env.invokedAs, "workflow", "backfill", name, ...words.map(shellWord)].join(" ");
}
