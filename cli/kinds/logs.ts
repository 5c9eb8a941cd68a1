import { fromStart, type RunLogOptions } from "#sdk/logs/logs.ts";
import { timestamp } from "#util/time.ts";
import { type ClusterContext, inCluster } from "../cluster/context.ts";
import { isMissing } from "../cluster/run-logs.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { kinds } from "./kinds.ts";
import { forEachTarget, parseTargets, read, splitKind, type Target } from "./targets.ts";
import type { RunVerb, VerbFlags } from "./types.ts";

export const logs: RunVerb = async (request, env) => {
  const { flags } = request;
  const options = optionsOf(flags, env);
  const isOfWorkflow = flags.job !== undefined || flags.failed === true;
  const code = await inCluster(flags, env, async (cluster) => {
    const names = await splitKind(request, cluster);
    const targets = parseTargets(names, isOfWorkflow ? kinds.workflowruns : kinds.runs);
    if (targets.length > 1) throw new CliError("logs accepts only one object", { advice: "Use NAME or KIND/NAME." });

    const show = async (target: Target): Promise<ExitCode> => {
      const { kind, name } = target;
      const { logs } = kind;
      if (typeof logs !== "function") throw new CliError(`${kind.titles} have no logs`, { advice: logAdvice(target) });
      if (isOfWorkflow && kind.resource !== kinds.workflowruns.resource) {
        const advice = "Specify the workflow as workflowrun/NAME.";
        throw new CliError("--job and --failed apply only to workflows", { advice });
      }

      if (kind.includes) await read(target, cluster);
      return (await logs()).logs(name, options, flags, cluster);
    };

    return forEachTarget(targets, cluster, (target) =>
      show(target).catch(async (error: unknown) => {
        const isBareName = names.kind === undefined && !target.hasPrefix && target.kind === kinds.runs;
        const other = isBareName && isMissing(error) ? await findOtherKind(target.name, cluster) : undefined;
        if (other === undefined) throw error;
        if (other.kind === kinds.functions) {
          const advice = `Specify function/${other.name}, as in \`${env.invokedAs} logs function/${other.name}\`.`;
          throw new CliError(`${other.name} is a Function, not a Run`, { advice, exitCode: exitCodes.rejected });
        }

        if (typeof other.kind.logs === "function") return show(other);

        const message = `${other.name} is a ${other.kind.title}, and ${other.kind.titles} have no logs`;
        throw new CliError(message, { advice: logAdvice(other), exitCode: exitCodes.rejected });
      }),
    );
  });
  return env.interrupted.aborted ? exitCodes.interrupted : code;
};

/** Looks for work with a name that no Run has. Skips the kinds that cannot be read. */
async function findOtherKind(name: string, { client, namespace }: ClusterContext): Promise<Target | undefined> {
  for (const kind of [kinds.functions, kinds.workflowruns, kinds.batches, kinds.workflows]) {
    const exists = await client
      .of(kind.resource)
      .get({ name, namespace })
      .then(Boolean, () => false);
    if (exists) return { kind, name };
  }

  return undefined;
}

function logAdvice({ kind: { logs, word }, name }: Target): string {
  const advice = typeof logs === "string" ? logs : `Use \`krt describe ${word}/NAME\` for its status and its Events.`;
  return advice.replace("NAME", name);
}

function optionsOf({ follow, tail, attempt, since, sinceTime }: VerbFlags, { clock }: Environment): RunLogOptions {
  if (since !== undefined && sinceTime !== undefined) {
    throw new CliError("--since cannot be combined with --since-time", { advice: "Use only one of them." });
  }

  const from = since === undefined ? sinceTime : timestamp(clock.now() - since);
  const position = tail === undefined ? { cursor: fromStart } : { tailLines: tail };
  return { ...position, follow, attempt, sinceTime: from };
}
