/**
 * Runs a command string in bash where the image has it, and in `sh` otherwise. The choice is made in the runtime
 * container, because the agent cannot see that container's files.
 *
 * Command strings that were written for the image's `sh` must print the same in bash. If `sh` is dash, whose `echo`
 * expands backslash escapes, bash gets the options that imitate it. `--norc` is needed because bash reads `~/.bashrc`
 * when its standard input is a socket.
 */
const chooseShell = String.raw`command -v bash > /dev/null || exec sh -c "$1"
case $(echo '\t') in ?) exec bash --norc -O xpg_echo -O expand_aliases -O inherit_errexit -c "$1" ;; esac
exec bash --norc -O expand_aliases -c "$1"`;

/** The arguments that run a command string in the default shell of the image. */
export const shellArguments = (script: string): readonly string[] => ["sh", "-c", chooseShell, "sh", script];
