import { join, resolve } from "node:path";
import { stateLayout } from "#local/state/layout.ts";
import { tryOrUndefined } from "#util/fallback.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { clusterOn } from "./directory-error.ts";

/**
 * Returns the local cluster's directory, which defaults to `krt` in the XDG state directory
 * (https://specifications.freedesktop.org/basedir-spec).
 */
export function stateDirectory(named: string | undefined, variables: Environment["variables"]): string {
  const { XDG_STATE_HOME: state, HOME: home } = variables;
  // The specification requires ignoring a relative XDG_STATE_HOME.
  const base = state?.startsWith("/") ? state : join(home || "/", ".local/state");
  return resolve(named ?? join(base, "krt"));
}

/** Returns the kubeconfig of the cluster in the default state directory, if that cluster is running. */
export const defaultKubeconfig = ({ variables }: Pick<Environment, "variables">): string | undefined =>
  tryOrUndefined(() => clusterOn(stateDirectory(undefined, variables)))?.kubeconfig;

/** Returns the path of the log of a background cluster and its components. */
export const logOf = (directory: string): string => `${directory}/cluster.log`;

/** Returns the cluster that is running in the directory. @throws CliError if there is none */
export function requireRunning(directory: string, { invokedAs }: Pick<Environment, "invokedAs">) {
  const running = clusterOn(directory);
  if (running !== undefined) return running;
  throw new CliError(`no local cluster is running in ${directory}`, {
    advice: `Start one with \`${invokedAs} local up\`, or choose another directory with --state-dir.`,
    exitCode: exitCodes.failed,
  });
}

export const kubeconfigOf = (directory: string): string => stateLayout(directory).kubeconfig;
