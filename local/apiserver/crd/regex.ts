/**
 * The real API server uses RE2 for regular expressions in schemas and rules. This module rejects features that RE2
 * lacks, and translates syntax that differs.
 */
import { errorMessage } from "#util/error-message.ts";

/**
 * Matches lookaround and backreferences. It also matches escapes and classes, so that they are not mistaken for those.
 */
const unsupported = /\\[\s\S]|\[(?:\\[\s\S]|[^\]\\])*\]|(\(\?(?:=|!|<=|<!))/g;

/** @throws Error with a message that names the problem. */
export function compileRegex(pattern: string): RegExp {
  for (const match of pattern.matchAll(unsupported)) {
    if (match[1] !== undefined) {
      throw new Error(`error parsing regexp: invalid or unsupported Perl syntax: \`${match[1]}\``);
    }

    if (/^\\[1-9]$/.test(match[0])) throw new Error(`error parsing regexp: invalid escape sequence: \`${match[0]}\``);
  }

  const flags = /^\(\?([ims]+)\)/.exec(pattern);
  const body = (flags === null ? pattern : pattern.slice(flags[0].length))
    .replaceAll("\\A", "^")
    .replaceAll("\\z", "$")
    .replaceAll("(?P<", "(?<");
  try {
    return compile(body, flags?.[1] ?? "");
  } catch (error) {
    throw new Error(`error parsing regexp: ${errorMessage(error)}`, {
      cause: error,
    });
  }
}

/**
 * Uses the `u` flag if possible, so that a dot matches a whole character. Omits it for escapes that only RE2 allows,
 * such as `\_`.
 */
function compile(body: string, flags: string): RegExp {
  try {
    return new RegExp(body, `${flags}u`);
  } catch {
    return new RegExp(body, flags);
  }
}
