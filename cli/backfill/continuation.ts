import { shellArgument } from "#util/shell-quote.ts";
import type { ClusterContext } from "../cluster/context.ts";
import { clusterWords } from "../cluster/options.ts";
import type { BackfillFlags } from "./prepare.ts";

/**
 * Returns the command line of a backfill. `--rerun` is omitted, because it would repeat the runs that have already been
 * repeated.
 */
export function continuationCommand(name: string, flags: BackfillFlags, { env, namespace }: ClusterContext): string {
  const options = {
    "--from": flags.from,
    "--to": flags.to,
    "--rerun-before": flags.rerunBefore,
    "--entry": flags.entry,
    "--max-active": flags.maxActive,
  };
  const words = Object.entries(options).flatMap(([flag, value]) => (value === undefined ? [] : [flag, `${value}`]));
  words.push(...clusterWords(flags, namespace));
  return [env.invokedAs, "workflow", "backfill", name, ...words.map(shellArgument)].join(" ");
}
