/**
 * Matches the patterns of gitignore(5) in a folder that is not in a repository. `gitignore.py` in the Python SDK is the
 * same algorithm, and tests compare both with Git. The available libraries also match the parents of a path, so their
 * results differ after a negated pattern.
 */

export interface IgnoreRule {
  readonly expression: RegExp;
  readonly isNegated: boolean;
  readonly isForDirectories: boolean;
}

export function parseGitignore(content: Buffer): IgnoreRule[] {
  // Git compares bytes, so patterns and paths have one character for each byte.
  const text = content.toString("latin1").replace(/^\xef\xbb\xbf/, "");
  return text.split("\n").flatMap((line) => (line.startsWith("#") ? [] : (parseRule(line.replace(/\r$/, "")) ?? [])));
}

/**
 * Returns the last rule that matches the path itself. The caller checks the parent directories.
 * @param path relative to the directory of the .gitignore file
 */
export function matchingRule(rules: readonly IgnoreRule[], path: string, isDirectory: boolean): IgnoreRule | undefined {
  const bytes = Buffer.from(path).toString("latin1");
  return rules.findLast((rule) => (isDirectory || !rule.isForDirectories) && rule.expression.test(bytes));
}

/** Returns undefined for an empty or malformed pattern, which matches nothing in Git. */
function parseRule(line: string): IgnoreRule | undefined {
  const trimmed = line.replace(/(\\.)| +$/gs, "$1");
  const pattern = trimmed.replace(/^!/, "").replace(/\/$/, "");
  const parts = [...pattern.replace(/^\//, "").matchAll(tokens)].map(translateToken);
  if (parts.length === 0 || parts.includes(undefined)) return undefined;
  return {
    expression: new RegExp(`${pattern.includes("/") ? "^" : "(?:^|/)"}${parts.join("")}$`, "s"),
    isNegated: trimmed.startsWith("!"),
    isForDirectories: trimmed.endsWith("/"),
  };
}

/** The groups are `**` as a whole segment, and the negation and the members of a set such as `[!a-z]`. */
const tokens = /(?<![^/])(\*{2,}(?:\/|$))|\*+|\[([!^]|(?![!^]))((?:\]|(?!\]))(?:\[:[a-z]*:\]|\\.|[^\]\\])*)\]|\\.|./gs;

function translateToken([token, anyDepth, negation, members]: RegExpExecArray): string | undefined {
  if (anyDepth !== undefined) return anyDepth.endsWith("/") ? "(?:.*/)?" : ".*";
  if (members !== undefined) {
    const parts = [...members.matchAll(setMembers)].map(translateMember);
    return parts.includes(undefined) ? undefined : `(?!/)[${negation ? "^" : ""}${parts.join("")}]`;
  }

  if (token === "[" || token === "\\") return undefined;
  if (token === "?") return "[^/]";
  return token.startsWith("*") ? "[^/]*" : literal(token);
}

/** The groups are the name of a class, and the first and last character of a range. */
const setMembers = /\[:([a-z]*):\]|(\\.|.)(?:-(\\.|.))?/gs;

function translateMember([, name, first = "", last = first]: RegExpExecArray): string | undefined {
  if (name !== undefined) return characterClasses.get(name);
  // In Git, a reversed range matches its first character.
  return literal(first) < literal(last) ? `${literal(first)}-${literal(last)}` : literal(first);
}

const characterClasses: ReadonlyMap<string, string> = new Map([
  ["alnum", "0-9A-Za-z"],
  ["alpha", "A-Za-z"],
  ["blank", " \\t"],
  ["cntrl", "\\x00-\\x1f\\x7f"],
  ["digit", "0-9"],
  ["graph", "!-~"],
  ["lower", "a-z"],
  ["print", " -~"],
  ["punct", "!-/:-@\\[-`{-~"],
  ["space", " \\t\\n\\r"],
  ["upper", "A-Z"],
  ["xdigit", "0-9A-Fa-f"],
]);

/** Matches the last character of a token, which can start with a backslash. */
const literal = (token: string): string => `\\x${Buffer.from(token.slice(-1), "latin1").toString("hex")}`;
