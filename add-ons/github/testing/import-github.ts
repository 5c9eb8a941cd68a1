import type { WorkflowSpec } from "#api/kinds/workflow.ts";
import { type ConvertedWorkflow, type ConvertOptions, convertWorkflow } from "../file/convert.ts";
import type { Finding } from "../file/model.ts";
import { parseAction, parseWorkflow } from "../file/parse.ts";
import { originOf, parseReference } from "../file/references.ts";

export interface ImportResult {
  /** The Workflows by name. The first file becomes the Workflow `ci`. */
  readonly specs: Readonly<Record<string, WorkflowSpec>>;
  /** One line for each finding: `error jobs.a.uses: ...`. */
  readonly findings: readonly string[];
}

/**
 * Imports a workflow file, as krt does for a push.
 *
 * @param files the called workflows and the `action.yml` files, by their full names
 */
export function importGithub(
  text: string,
  files: Readonly<Record<string, string>> = {},
  options: Partial<ConvertOptions> = {},
): ImportResult {
  const specs: Record<string, WorkflowSpec> = {};
  const findings: Finding[] = [];
  const { onlyJobs, ...shared } = options;
  const convert = (name: string, content: string | undefined, own = {}): ConvertedWorkflow | string => {
    if (content === undefined) return "there is no such file";

    const { workflow, locate, findings: parsed } = parseWorkflow(content);
    findings.push(...parsed);
    if (workflow === undefined) return "the file is invalid";

    const reference = parseReference(name);
    const converted = convertWorkflow(
      { workflow, locate },
      {
        path: reference !== undefined && "path" in reference ? reference.path : name,
        origin: originOf(name),
        schedule: "store",
        action: (uses) => parseAction(files[uses] ?? ""),
        called: (uses) => convert(uses, files[uses]),
        ...shared,
        ...own,
        settings: { context: { event_name: "push", ref: "refs/heads/main", sha: "abc" }, ...options.settings },
      },
    );
    findings.push(...converted.findings);
    specs[converted.name] = converted.spec;
    return converted;
  };

  convert("./ci.yml", text, { onlyJobs });
  return { specs, findings: findings.map(({ severity, path, message }) => `${severity} ${path}: ${message}`) };
}
