/** The releases whose stored data every later release must open. See docs/development/compatibility.md. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

/** Release 0.6.0, whose programs must keep working, and the only release from which a cluster can be upgraded. */
export const lastRelease = "056a5c7";

const commits = ["051c863", "154328e", "e3f56b6", "14d9c59", "f7e2687", "78b2708", "93beb67", lastRelease] as const;
type Commit = (typeof commits)[number];

/** The flags select the data that the tests store with each release. See the `upgrade-*.ts` files. */
export const releases = commits.map((commit) => {
  const isSince = (first: Commit) => commits.indexOf(commit) >= commits.indexOf(first);
  return {
    commit,
    hasAddOns: isSince("e3f56b6"),
    hasSchedule: isSince("14d9c59"),
    hasStoredRuns: isSince("14d9c59"),
    hasDurableJobs: isSince("f7e2687"),
    hasSources: isSince("78b2708"),
    hasInstallations: isSince("93beb67"),
    hasReuse: isSince("93beb67"),
    hasPastReplicas: isSince("93beb67"),
    hasKeptItems: isSince("056a5c7"),
    hasSavedFailedJobs: isSince("056a5c7"),
  };
});

/** Returns a checkout of the release with its own packages. It is created once per machine, from the Git history. */
export async function checkOutRelease(commit: string): Promise<string> {
  const directory = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "kruntimes", `release-${commit}`);
  if (existsSync(join(directory, ".whole"))) return directory;

  // The older releases run only from their sources, so they need no build.
  const flags = commit === lastRelease ? "" : "--ignore-scripts";
  // Several test files can ask for the same release at the same time.
  const script = `mkdir -p "$1"; exec 9>"$1.lock"; flock 9; [ ! -e "$1/.whole" ] || exit 0
    git archive "$0" | tar -x -C "$1"; cd "$1"; npm ci --no-audit --no-fund ${flags}; touch .whole`;
  await promisify(execFile)("bash", ["-euo", "pipefail", "-c", script, commit, directory]);
  return directory;
}
