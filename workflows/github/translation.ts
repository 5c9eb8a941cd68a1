import { lacks } from "./absent.ts";
import type { Names } from "./expressions.ts";
import { translateText } from "./expressions.ts";
import { type GithubFinding, isMap, type Map_, membersOf, type Surroundings, workflowName } from "./model.ts";
import { Inputs } from "./names.ts";
import { servicesOf } from "./services.ts";
import { envOf } from "./steps.ts";
import { Uploads } from "./uploads.ts";

/** What all parts of the translation of one file share, and what they find. */
export interface Translation {
  readonly workflow: Map_;
  readonly around: Surroundings;
  readonly composite: (uses: string) => Map_ | undefined;
  readonly inputs: Inputs;
  /** `env` of the workflow, in our words. */
  readonly env: Readonly<Record<string, string>>;
  readonly uploads: Uploads;
  readonly runtimes: Set<string>;
  readonly origins: Map<string, string>;
  readonly findings: readonly GithubFinding[];
  readonly unknownSecrets: ReadonlySet<string>;
  /** @param severity default: an error */
  note(path: string, message: string, advice: string, severity?: GithubFinding["severity"]): void;
  /** Notes something that has no effect here. */
  warn(path: string, message: string): void;
  /** @param known variables that keep their value; @param byId names of steps */
  namesAt(path: string, known: readonly string[], byId?: Map<string, string>, ask?: Names["ask"]): Names;
}

/** A translation that has found nothing yet. */
export function beginTranslation(
  workflow: Map_,
  file: string,
  around: Surroundings,
  composite: Translation["composite"],
): Translation {
  const findings: GithubFinding[] = [];
  const inputs = new Inputs(workflow.on, {
    ...around,
    github: { workflow: String(workflow.name ?? workflowName(file)), ...around.github },
  });
  const note = (path: string, message: string, advice: string, severity: GithubFinding["severity"] = "error") =>
    findings.push({ path, message, advice, severity });
  const unknownSecrets = new Set<string>();
  const jobAt = (path: string) => membersOf(workflow.jobs).find(([id]) => id === path.split(".")[1])?.[1];
  const namesAt = (
    path: string,
    known: readonly string[],
    byId = new Map<string, string>(),
    ask: Names["ask"] = () => undefined,
  ): Names => ({
    ask,
    secret: (name) => {
      if (around.hasSecret(name.toUpperCase())) return `secrets.${name}`;
      unknownSecrets.add(name);
      return "''";
    },
    input: (context, parts) => {
      if (context === "vars")
        note(
          path,
          `vars.${parts[0]} is the empty text unless it is given`,
          `Write --set vars_${parts[0]}=VALUE.`,
          "warning",
        );
      return inputs.find(context === "event" ? "inputs" : context, parts);
    },
    isAbsent(context, member) {
      const isAbsent = lacks(jobAt(path), { context, member }, around);
      if (isAbsent) note(path, `there is no ${context}.${member}: it is empty`, "Is that its name?", "warning");
      return isAbsent;
    },
    hasVariable: (name) => known.includes(name),
    step: (id) => byId.get(id.toLowerCase()) ?? id,
    runner: { os: "Linux", name: "krt", environment: "self-hosted", debug: "" },
    services: servicesOf(jobAt(path)),
    onThisMachine: (message, advice) => void (around.isLocal && note(path, message, advice, "warning")),
    problem: (message, advice) => void note(path, message, advice),
  });
  const warn = (path: string, message: string) => note(path, message, "The workflow runs without it.", "warning");

  const uploads = new Uploads(workflow.jobs);
  return {
    workflow,
    around,
    composite,
    inputs,
    env: envOf(workflow.env, namesAt("env", [])),
    uploads,
    runtimes: new Set(),
    origins: new Map(),
    findings,
    unknownSecrets,
    note,
    warn,
    namesAt,
  };
}

/** Any value with its expressions in our words. */
export function translated(value: unknown, names: Names): unknown {
  if (typeof value === "string") return translateText(value, names, undefined, "output");
  if (Array.isArray(value)) return value.map((item) => translated(item, names));
  return isMap(value)
    ? Object.fromEntries(Object.entries(value).map(([key, member]) => [key, translated(member, names)]))
    : value;
}
