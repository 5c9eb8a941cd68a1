import { join, resolve } from "node:path";
import { stateLayout } from "#local/state/layout.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { clusterOn } from "./directory-error.ts";

/**
 * The maximum length of a state directory's path. A Pod's socket adds about 65 bytes (`pods/UID/socket/NAME.sock`), and a socket path
 * is limited to 107 bytes (unix(7)).
 */
export const maxStatePath = 40;

/**
 * Returns the local cluster's directory, which defaults to `krt` in the XDG state directory
 * (https://specifications.freedesktop.org/basedir-spec).
 *
 * @throws CliError if the path is too long for the sockets inside it
 */
export function stateDirectory(named: string | undefined, variables: Environment["variables"]): string {
  const { XDG_STATE_HOME: state, HOME: home } = variables;
  // The specification requires ignoring a relative XDG_STATE_HOME.
  const base = state?.startsWith("/") ? state : join(home || "/", ".local/state");
  const directory = resolve(named ?? join(base, "krt"));
  if (Buffer.byteLength(directory) > maxStatePath) {
    throw new CliError(
      `the path ${directory} is too long, because a local cluster creates Unix sockets in this directory`,
      {
        advice: `Use --state-dir to choose a path of at most ${maxStatePath} bytes.`,
      },
    );
  }
  return directory;
}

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
