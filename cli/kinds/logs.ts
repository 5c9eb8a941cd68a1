import { fromStart, type RunLogOptions } from "#sdk/logs/logs.ts";
import { timestamp } from "#util/time.ts";
import { inCluster } from "../cluster/context.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { kinds } from "./kinds.ts";
import { forEachTarget, parseTargets, read, splitKind } from "./targets.ts";
import type { RunVerb, VerbFlags } from "./types.ts";

export const logs: RunVerb = async (request, env) => {
  const { flags } = request;
  const options = optionsOf(flags, env);
  const isOfWorkflow = flags.job !== undefined || flags.failed === true;
  const code = await inCluster(flags, env, async (cluster) => {
    const targets = parseTargets(await splitKind(request, cluster), isOfWorkflow ? kinds.workflowruns : kinds.runs);
    if (targets.length > 1) throw new CliError("logs accepts only one object", { advice: "Use NAME or KIND/NAME." });
    return forEachTarget(targets, cluster, async (target) => {
      const { kind, name } = target;
      const { logs = `Use \`krt describe ${kind.word}/NAME\` for its status and its Events.` } = kind;
      if (typeof logs === "string") {
        throw new CliError(`${kind.titles} have no logs`, { advice: logs.replace("NAME", name) });
      }
      if (isOfWorkflow && kind.resource !== kinds.workflowruns.resource) {
        const advice = "Specify the workflow as workflowrun/NAME.";
        throw new CliError("--job and --failed apply only to workflows", { advice });
      }
      if (kind.includes) await read(target, cluster);
      return (await logs()).logs(name, options, flags, cluster);
    });
  });
  return env.interrupted.aborted ? exitCodes.interrupted : code;
};

function optionsOf({ follow, tail, attempt, since, sinceTime }: VerbFlags, { clock }: Environment): RunLogOptions {
  if (since !== undefined && sinceTime !== undefined) {
    throw new CliError("--since cannot be combined with --since-time", { advice: "Use only one of them." });
  }
  const from = since === undefined ? sinceTime : timestamp(clock.now() - since);
  const position = tail === undefined ? { cursor: fromStart } : { tailLines: tail };
  return { ...position, follow, attempt, sinceTime: from };
}
