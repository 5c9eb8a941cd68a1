import { fitsPattern } from "../references.ts";
import { knownInstances, knownText } from "./known.ts";
import { isMap, listed, type Map_, membersOf, type StepSpec } from "./model.ts";

/** Which jobs may leave which artifacts. What they have left is seen when a job takes it: some upload only under a condition. */
export class Uploads {
  readonly #jobs: ReadonlyMap<string, Map_>;
  readonly #taken = new Map<string, Set<string>>();

  constructor(jobs: unknown) {
    this.#jobs = new Map(membersOf(jobs).filter((entry): entry is [string, Map_] => isMap(entry[1])));
  }

  /** Jobs whose artifacts the job takes: they come before it. */
  producersOf(job: string): readonly string[] {
    return [...(this.#taken.get(job) ?? [])];
  }

  /** The artifacts among which `actions/download-artifact` finds those that its inputs mean. */
  taken(
    job: string,
    { name, pattern }: Readonly<Record<string, string>>,
    problem: (message: string, advice: string) => void,
    warn: (message: string) => void = () => {},
  ): NonNullable<StepSpec["artifacts"]> {
    const wanted = name || pattern || "*";
    const before = this.#before(job);
    const namesOf = (id: string) => uploadsOf(this.#jobs.get(id));
    const producers = before.filter((id) => namesOf(id).some((one) => mayMeet(one, wanted)));
    const call = before.find((id) => this.#jobs.get(id)?.uses !== undefined);
    const elsewhere = `artifacts of the workflow that job ${call} calls stay in that one`;
    if (call !== undefined && producers.length === 0) problem(elsewhere, "Move the jobs into one file.");
    else if (call !== undefined && !name) warn(elsewhere);
    else if (producers.length === 0) {
      const names = [...new Set(before.flatMap(namesOf))].join(", ") || "none";
      const isOwn = namesOf(job).some((one) => mayMeet(one, wanted));
      const advice = isOwn ? "The files of this job are still in its workspace." : `There are: ${names}.`;
      problem(`no job before this one in this file leaves the artifact ${name ?? pattern ?? ""}`, advice);
    }
    this.#taken.set(job, new Set([...this.producersOf(job), ...producers]));
    return producers.map((id) => ({
      from: `jobs.${id}.artifacts`,
      pattern: widened(wanted, late),
      path: `${stage}/${id}`,
    }));
  }

  #before(job: string): readonly string[] {
    const needsOf = (id: string) => listed(this.#jobs.get(id)?.needs);
    const found = new Set(needsOf(job));
    for (const one of found) for (const next of needsOf(one)) found.add(next);
    return [...found];
  }
}

const stage = ".github-artifacts";

/** Expressions whose value is not known before the first step of a job. */
const late = /\b(steps|env|job|secrets)\b|@krt-/;

/** A pattern of ours that takes at least what one of GitHub does; the script of the action chooses among that. */
const widened = (text: string, unknown = /./): string =>
  text.replace(/\$\{\{.*?\}\}|\{[^}]*\}|\[[^\]]*\]|^!.*/gs, (part) =>
    part.startsWith("${{") && !unknown.test(part) ? part : "*",
  );

/** Whether an artifact that is called so may be the one that is wanted; both may have parts that are not known yet. */
function mayMeet(upload: string, wanted: string): boolean {
  const [a, b] = [widened(upload), widened(wanted)];
  if (!a.includes("*")) return fitsPattern(a, b);
  if (!/[*?]/.test(b)) return fitsPattern(b, a);
  const [first, second] = [a, b].map((text) => text.replace(/[*?].*/s, "")) as [string, string];
  return first.startsWith(second) || second.startsWith(first);
}

function uploadsOf({ steps, strategy }: Map_ = {}): string[] {
  const uploads = (Array.isArray(steps) ? steps : [])
    .filter(isMap)
    .filter(({ uses }) => /^actions\/upload-artifact(@|$)/.test(String(uses)));
  return uploads.flatMap((step) => {
    const name = String((isMap(step.with) && step.with.name) || "artifact");
    return knownInstances(isMap(strategy) && strategy.matrix).map((known) => knownText(name, known) ?? name);
  });
}

/** Tells the script of `actions/download-artifact` where they lie. */
export const stagedAt = (artifacts: NonNullable<StepSpec["artifacts"]>): Record<string, string> =>
  artifacts.length === 0 ? {} : { STAGED: stage };
