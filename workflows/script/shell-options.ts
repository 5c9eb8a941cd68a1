/** Makes a shell script stop at the first command that fails, even if that command is inside a pipeline. */

/** Also matches a `|` in quotes or in a `case` pattern, so such a script needs `pipefail` too. */
const pipe = /(?<!\|)\|(?!\|)/;

/** These options make bash treat `echo`, braces and `$(...)` as dash does. `$-` has the options of the `#!` line. */
const restartInBash = 'exec bash +B -O xpg_echo -O inherit_errexit "-$-" "$0" "$@"';

const noPipefail =
  "this sh cannot detect a failed command in a pipeline, and bash is not in PATH; use an image with bash or a newer sh";

/**
 * BusyBox and recent versions of dash have `pipefail`. The dash of Debian 12 and Ubuntu 24.04 does not, but those
 * systems have bash. `command` keeps an unknown option from ending the script.
 */
const pipefailInSh = `command set -o pipefail 2>/dev/null || { command -v bash >/dev/null && ${restartInBash}; echo "${noPipefail}" >&2; exit 126; }; `;

/** Returns the commands that precede a script on its first line. */
export function shellOptions(language: "bash" | "sh", source: string, pipefail: boolean): string {
  if (!pipefail) return "set -e; ";
  if (language === "bash") return "set -eo pipefail; ";
  return pipe.test(source) ? `set -e; ${pipefailInSh}` : "set -e; ";
}
