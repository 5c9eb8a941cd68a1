/** Applies the rules for a Retry, a Skip or a reuse. */
import type { Planning, RerunJob, Verb, Work } from "./facts.ts";
import { type Rule, rerunRules } from "./rules.ts";

export interface Decision<Part> {
  readonly work: Work<Part>;
  /** The name of the rule that has decided. */
  readonly rule: string;
  readonly reason: string;
}

/**
 * Returns the decisions for the jobs that get a new result, in the order of the graph. After a rule has changed a
 * decision, the search starts again with the first rule. A decision can only grow from a part to the whole job, so the
 * search ends.
 */
export function planRerun<Part>(
  verb: Verb,
  jobs: readonly RerunJob<Part>[],
  table: readonly Rule[] = rerunRules,
): ReadonlyMap<string, Decision<Part>> {
  const decisions = new Map<string, Decision<Part>>();
  const whollySkipped = new Set(jobs.filter(({ isWhollySkipped }) => isWhollySkipped).map(({ id }) => id));
  const planning: Planning = {
    verb,
    jobs,
    reopens: (id) => decisions.has(id),
    runs: (id) => decisions.has(id) && !whollySkipped.has(id),
  };

  function changesBy(rule: Rule): [string, Decision<Part>][] {
    return jobs.flatMap((job) => {
      const work = rule.work === undefined ? "all" : job[rule.work];
      const earlier = decisions.get(job.id);
      const canGrow = earlier === undefined || (earlier.work !== "all" && work === "all");
      const reason = work !== undefined && canGrow && rule.matches(job, planning);
      return reason ? [[job.id, { work, rule: rule.name, reason }]] : [];
    });
  }

  const rules = table.filter(({ verbs }) => verbs.includes(verb));
  for (;;) {
    const changes = rules
      .values()
      .map(changesBy)
      .find(({ length }) => length > 0);
    if (changes === undefined) break;

    for (const [id, decision] of changes) decisions.set(id, decision);
  }

  return new Map(jobs.flatMap(({ id }) => [decisions.get(id) ?? []].flat().map((decision) => [id, decision])));
}
