import type { Kind } from "../crd/kinds.ts";
import { never, type Unsupported } from "./entry.ts";

/** Advice by field. */
type Advice = Readonly<Record<string, string>>;

const entries = (kind: Kind, prefix: string, message: string, advice: Advice): Unsupported[] =>
  Object.entries(advice).map(([field, text]) => ({ kind, path: `${prefix}.${field}`, message, advice: text }));

const permissions = "Leave it out: a Run holds no identity that could have permissions.";

/** Keys of GitHub Actions that have another form here. */
const jobForeign: Advice = {
  snapshot: "Build an image of your own and name it in the template of a Runtime.",
  permissions,
  environment: "Leave it out; for an approval write a step with suspend.",
  secrets: "Leave it out: a Workflow that a job uses has all secrets.",
};

const workflowForeign: Advice = { description: "Use an annotation, or a comment.", permissions };

const jobEntries = (kind: Kind): Unsupported[] => entries(kind, "spec.jobs.*", never, jobForeign);

const inputEntries = (kind: Kind): Unsupported[] =>
  entries(kind, "spec.inputs.*", never, { deprecationMessage: "Say it in description." });

export const workflowEntries: readonly Unsupported[] = [
  ...entries("Workflow", "spec", never, workflowForeign),
  ...inputEntries("Workflow"),
  ...jobEntries("Workflow"),
];

export const workflowRunEntries: readonly Unsupported[] = [...jobEntries("WorkflowRun")];

export const actionEntries: readonly Unsupported[] = [
  ...entries("Action", "spec", never, {
    runs: "Write the steps into spec.steps.",
    name: "Use metadata.name.",
    author: "Use an annotation, or a comment.",
    description: "Use an annotation, or a comment.",
    branding: "Leave it out.",
  }),
  ...inputEntries("Action"),
  ...entries("Action", "spec.steps.*", never, {
    uses: "An Action does not use others; write their steps here, each with run.",
    with: "Write the values into the run text.",
    suspend: "A gate stands in a job, not in an Action.",
    artifacts: "Name the artifacts in the step of the job that uses the Action.",
  }),
];
