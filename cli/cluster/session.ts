import type { Connection } from "#sdk/cluster/connection.ts";
import type { ClientContext } from "#sdk/context.ts";
import { printable } from "#sdk/text.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { clusterError } from "./errors.ts";
import type { ClusterFlags } from "./options.ts";

/** One command's talk with a cluster. */
export interface Session extends ClientContext, Pick<Connection, "gateway"> {
  readonly server: string;
  readonly env: Environment;
}

/**
 * Does some work in the cluster that the flags choose.
 *
 * @throws CliError, into which the refusals of the cluster are turned
 */
export async function inCluster<T>(
  flags: ClusterFlags,
  env: Environment,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  const onWarning = warner(env);
  const connection = await env.connect({ file: flags.kubeconfig, context: flags.context, onWarning });
  const session = {
    client: connection.client,
    server: connection.server,
    gateway: () => connection.gateway(),
    namespace: flags.namespace ?? connection.namespace,
    clock: env.clock,
    random: env.random,
    env,
  };
  try {
    env.interrupted.throwIfAborted();
    return await work(session);
  } catch (error) {
    throw error instanceof CliError ? error : await clusterError(error, session);
  } finally {
    await connection.close();
  }
}

/** Writes each warning once, as kubectl does. */
function warner({ err }: Environment): (text: string) => void {
  const told = new Set<string>();
  return (text) => {
    if (told.has(text)) return;
    told.add(text);
    err.write(`Warning: ${printable(text)}\n`);
  };
}
