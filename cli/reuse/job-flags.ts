/** Checks the job IDs in `--job`, `--rerun` and `--keep`. */
import { printable } from "#sdk/text.ts";
import { suggestion } from "../closest.ts";
import { CliError } from "../errors.ts";
import { entries, member } from "../manifests/members.ts";

const flagNames = ["job", "rerun", "keep"] as const;

type JobFlags = { readonly [name in (typeof flagNames)[number]]?: readonly string[] | undefined };

/** @throws CliError if a flag names a job that is not known */
export function requireJobs(flags: JobFlags, known: readonly string[]): void {
  for (const name of flagNames) {
    const unknown = flags[name]?.find((id) => !known.includes(id));
    if (unknown !== undefined) throw unknownJob(`--${name}`, unknown, known);
  }
}

/** Skips GitHub workflows and specs without jobs, because later checks explain better why the flags do not apply. */
export function requireJobsOf(flags: JobFlags, workflow: unknown): void {
  const known = entries(member(workflow, "jobs")).map(([id]) => id);
  if (known.length > 0 && member(workflow, "github") === undefined) requireJobs(flags, known);
}

function unknownJob(flag: string, id: string, known: readonly string[]): CliError {
  const [, job] = /^(.+)\.\d+$/.exec(id) ?? [];
  if (job !== undefined && known.includes(job)) {
    return new CliError(printable(`${flag} takes a whole job, not the matrix instance "${id}"`), {
      advice: printable(`Use ${flag} ${job}.`),
    });
  }

  const advice = suggestion(job ?? id, known) ?? `Available jobs: ${[...new Set(known)].join(", ")}.`;
  return new CliError(printable(`${flag}: the workflow has no job "${id}"`), { advice: printable(advice) });
}
