/** The links in `/tmp/krt-*` lead to a GitHub job's own files. tmpfile(3) always uses /tmp. */
const tmpPath = /(?<![\w.])\/tmp(?![\w.-]|\/krt-)|\btmpfile\b/;
const denial = /denied|EACCES|not (create|open|write)|unable to/i;

/** Returns advice if a step's output shows that the step was denied access to /tmp. */
export function deniedTmpAdvice(output: string): string | undefined {
  if (!output.split("\n").some((line) => tmpPath.test(line) && denial.test(line))) return undefined;
  return "Jobs that share a Pod cannot use files in /tmp, because they would overwrite each other's data. Write to $TMPDIR instead, or set `isolation: Pod` on the job to give it a private /tmp.";
}
