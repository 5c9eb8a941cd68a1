import { expandMatrix } from "../matrix.ts";
import { isMap, listed, type Map_, membersOf, type StepSpec } from "./model.ts";

/** Artifacts of a job that others can take. */
interface Upload {
  readonly job: string;
  readonly name: string;
}

/** Which job leaves which artifact: the names follow from the file, those of a matrix too. */
export class Uploads {
  readonly #uploads: readonly Upload[];
  readonly #needs: ReadonlyMap<string, readonly string[]>;
  readonly #taken = new Map<string, Set<string>>();

  constructor(jobs: unknown) {
    const all = membersOf(jobs).filter((entry): entry is [string, Map_] => isMap(entry[1]));
    this.#uploads = all.flatMap(([id, job]) => uploadsOf(id, job));
    this.#needs = new Map(all.map(([id, { needs }]) => [id, listed(needs)]));
  }

  /** Jobs whose artifacts the job takes: they come before it. */
  producersOf(job: string): readonly string[] {
    return [...(this.#taken.get(job) ?? [])];
  }

  /** The artifacts that `actions/download-artifact` means with its inputs. */
  taken(
    job: string,
    { name, pattern }: Readonly<Record<string, string>>,
    problem: (message: string, advice: string) => void,
  ): NonNullable<StepSpec["artifacts"]> {
    const before = this.#before(job);
    const there = this.#uploads.filter((upload) => before.has(upload.job));
    const isWanted = wanted(name, pattern);
    const found = there.filter((upload) => isWanted(upload.name));
    // Where only a job knows a name, it is of the one that leaves an artifact of that form.
    const alike = there.filter((upload) => name && (mayBe(name, upload.name) || mayBe(upload.name, name)));
    const likely = name?.includes("${{") ? [...found, ...alike, ...there] : found.length === 0 ? alike : [];
    const computed = likely.slice(0, 1).map((upload) => ({ ...upload, name: name ?? "" }));
    const all = computed.length > 0 ? computed : found;
    if (all.length === 0) {
      const names = [...new Set(there.map((upload) => upload.name))].join(", ") || "none";
      problem(`no job before this one leaves the artifact ${name ?? pattern ?? ""}`, `There are: ${names}.`);
    }
    const unknown = computed.length === 0 && found.find((upload) => /\$\{\{(?!\s*(inputs|run)\.)/.test(upload.name));
    if (unknown) {
      problem(`the name of the artifact ${unknown.name} is not known before its job runs`, "Download it by its name.");
      return [];
    }
    const taken = this.#taken.get(job) ?? new Set();
    for (const upload of all) taken.add(upload.job);
    this.#taken.set(job, taken);
    return all.map((upload, index) => ({
      from: `jobs.${upload.job}.artifacts.${upload.name}`,
      path: `.github-artifacts/${upload.name.includes("${{") ? index : upload.name}`,
    }));
  }

  #before(job: string): ReadonlySet<string> {
    const found = new Set(this.#needs.get(job));
    for (const one of found) for (const next of this.#needs.get(one) ?? []) found.add(next);
    return found;
  }
}

function wanted(name: string | undefined, pattern: string | undefined): (text: string) => boolean {
  if (name !== undefined && name !== "") return (text) => text === name;
  if (pattern === undefined) return () => true;
  const plain = pattern
    .replace(/[.+^${}()|[\]\\]/g, "\\$&")
    .replaceAll("*", ".*")
    .replaceAll("?", ".");
  const expression = new RegExp(`^${plain}$`);
  return (text) => expression.test(text);
}

const mayBe = (template: string, name: string) => wanted(undefined, template.replace(/\$\{\{.*?\}\}/g, "*"))(name);

function uploadsOf(id: string, job: Map_): Upload[] {
  const steps = (Array.isArray(job.steps) ? job.steps : [])
    .filter(isMap)
    .filter(({ uses }) => /^actions\/upload-artifact(@|$)/.test(String(uses)));
  if (steps.length === 0) return [];
  const matrix = isMap(job.strategy) && isMap(job.strategy.matrix) ? expandMatrix(id, job.strategy.matrix) : undefined;
  const rows = matrix?.ok === true ? matrix.instances.map(({ values }) => values) : undefined;
  return steps.flatMap((step) => {
    const name = String(isMap(step.with) ? (step.with.name ?? "artifact") : "artifact");
    if (rows === undefined) return [{ job: id, name }];
    const names = rows.map((row) =>
      name.replace(/\$\{\{\s*matrix\.([\w.-]+)\s*\}\}/g, (_, path: string) => valueIn(row, path)),
    );
    return [...new Set(names)].map((each) => ({ job: id, name: each }));
  });
}

function valueIn(row: unknown, path: string): string {
  let value: unknown = row;
  for (const part of path.split(".")) value = isMap(value) ? value[part] : undefined;
  return String(value ?? "");
}

/** Tells the script of `actions/download-artifact` where they lie. */
export const stagedAt = (artifacts: NonNullable<StepSpec["artifacts"]>): Record<string, string> =>
  artifacts.length === 0 ? {} : { STAGED: artifacts.map(({ path }) => path).join("\n") };
