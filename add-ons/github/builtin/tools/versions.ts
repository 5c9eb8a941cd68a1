/** Version ranges, in the syntax of npm and of Python packages. */
import semver from "semver";

/**
 * Finds the version in text such as `go version go1.22 linux/amd64`, `v20.1.0` or `3.14.0rc1`, and returns it as a
 * semantic version.
 */
export function versionIn(text: string): string | undefined {
  const match =
    /(\d+)\.(\d+)(?:\.(\d+))?(?:(a|b|rc|beta)(\d+)|(-(?:alpha|beta|rc|nightly|canary|dev|\d+\b)[\w.]*))?/.exec(text);
  if (match === null) return undefined;

  const [, major, minor, patch = "0", stage, number, suffix = ""] = match;
  return semver.valid(`${major}.${minor}.${patch}${stage ? `-${stage}.${number}` : suffix}`) ?? undefined;
}

/** A range that cannot be parsed, such as `nightly`, matches no version. */
export function satisfies(version: string, range: string, { includePrerelease = false } = {}): boolean {
  const matches = (clause: string) => semver.satisfies(version, clause, { includePrerelease });
  return range.split(",").every((text) => {
    const clause = text.trim().replace(/(\d+\.\d+\.\d+)(a|b|rc)(\d+)$/, "$1-$2.$3");
    if (clause.startsWith("!=")) return !matches(clause.slice(2));

    // `~=3.10` allows any later 3.x, and `~=3.10.2` any later 3.10.x.
    const compatible = /^~=\s*(([\d.]+)\.\d+)$/.exec(clause);
    return matches(compatible ? `>=${compatible[1]} ${compatible[2]}` : clause.replace(/^===?/, ""));
  });
}

/** The order of equal versions is kept. */
export function newestFirst<T extends { readonly version: string }>(items: readonly T[]): T[] {
  return items.toSorted((a, b) => semver.rcompare(a.version, b.version));
}

/** The code names of the long-term support lines of Node.js, starting with version 4. */
const nodeLtsNames = "argon boron carbon dubnium erbium fermium gallium hydrogen iron jod krypton lithium".split(" ");

/**
 * Translates the aliases of `actions/setup-node`. The npm registry does not mark long-term support, so this follows the
 * release schedule.
 */
export function nodeRange(requested: string, now: Date): string {
  if (/^(latest|current|node)$/.test(requested)) return "*";

  const alias = /^lts\/(.+)$/i.exec(requested)?.[1]?.toLowerCase() ?? "";
  if (nodeLtsNames.includes(alias)) return String(4 + 2 * nodeLtsNames.indexOf(alias));
  if (!/^(\*|-\d+)$/.test(alias)) return requested;

  // One line enters long-term support at the end of each October. Up to version 26, only even versions did.
  const year = now.getUTCFullYear() - (now.getUTCMonth() < 10 ? 1 : 0) + (alias === "*" ? 0 : Number(alias));
  return String(year <= 2026 ? (year - 2013) * 2 : year - 2000);
}

/**
 * Returns the major version of npm that the last release of a Node.js line includes, because the `node` packages have
 * no npm.
 */
export function npmRangeFor(nodeVersion: string): string {
  const major = semver.major(nodeVersion);
  const lastNodeByNpm = { 6: 14, 7: 15, 8: 17, 10: 23, 11: 26 };
  const npm = Object.entries(lastNodeByNpm).find(([, lastNode]) => major <= lastNode)?.[0];
  return npm === undefined ? "*" : `<=${npm}`;
}

/**
 * Translates `stable` and `oldstable`. Go has a new minor version each February and August, such as 1.24 in
 * February 2025.
 */
export function goRange(requested: string, now: Date): string {
  const stable = 24 + Math.floor(((now.getUTCFullYear() - 2025) * 12 + now.getUTCMonth() - 2) / 6);
  return (
    { stable: `>=1.${stable}`, oldstable: `1.${stable - 1}` }[requested] ??
    requested.replace(/^(1\.\d+)(rc|beta)(\d+)$/, "$1.0-$2.$3")
  );
}

const dayMs = 24 * 60 * 60 * 1000;

/** Rust 1.0 was released in May 2015, and a new minor version follows every six weeks. */
export const rustMinorAt = (time: number): number => Math.floor((time / dayMs - 16_569) / 42);

/** Translates `stable 6 months ago` and `stable minus 2 releases`, which `dtolnay/rust-toolchain` accepts. */
export function rustToolchain(requested: string, now: number): string {
  // YAML turns an unquoted 1.70 into 1.7, so the action restores the zeros if that version has been released.
  const minor = Number(/^1\.(\d+)$/.exec(requested)?.[1]);
  const padded = [minor * 100, minor * 10].find((candidate) => candidate <= rustMinorAt(now));
  if (padded !== undefined) return `1.${padded}`;

  const releases = /^stable minus (\d+) releases?$/.exec(requested)?.[1];
  if (releases !== undefined) return `1.${rustMinorAt(now) - Number(releases)}`;

  const [, count, unit = ""] = /^stable (\d+) (year|month|week|day)s? ago$/.exec(requested) ?? [];
  const days = { year: 365.25, month: 30.44, week: 7, day: 1 }[unit];
  return days === undefined ? requested : `1.${rustMinorAt(now - Number(count) * days * dayMs)}`;
}
