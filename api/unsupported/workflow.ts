import type { Kind } from "../crd/kinds.ts";
import { never, type Unsupported } from "./entry.ts";

/** Advice by field. */
type Advice = Readonly<Record<string, string>>;

const entries = (kind: Kind, prefix: string, message: string, advice: Advice): Unsupported[] =>
  Object.entries(advice).map(([field, text]) => ({ kind, path: `${prefix}.${field}`, message, advice: text }));

const permissions = "Remove it. To give a job a Kubernetes token, set its identity.";

/** GitHub Actions keys that have a different form in kruntimes. */
const jobForeign: Advice = {
  snapshot: "Build a custom image and use it in the template of a Runtime.",
  permissions,
  environment: "Remove it. To require an approval, add a step with suspend.",
  secrets: "Remove it. A reusable Workflow already has access to all secrets.",
};

const workflowForeign: Advice = { description: "Use an annotation or a comment instead.", permissions };

const jobEntries = (kind: Kind): Unsupported[] => entries(kind, "spec.jobs.*", never, jobForeign);

const inputEntries = (kind: Kind): Unsupported[] =>
  entries(kind, "spec.inputs.*", never, { deprecationMessage: "Put the message in description instead." });

export const workflowEntries: readonly Unsupported[] = [
  ...entries("Workflow", "spec", never, workflowForeign),
  ...inputEntries("Workflow"),
  ...jobEntries("Workflow"),
];

export const workflowRunEntries: readonly Unsupported[] = [...jobEntries("WorkflowRun")];

export const actionEntries: readonly Unsupported[] = [
  ...entries("Action", "spec", never, {
    runs: "Put the steps in spec.steps instead.",
    name: "Use metadata.name.",
    author: "Use an annotation or a comment instead.",
    description: "Use an annotation or a comment instead.",
    branding: "Remove it.",
  }),
  ...inputEntries("Action"),
  ...entries("Action", "spec.steps.*", never, {
    uses: "An Action cannot use another Action. Copy its steps here as run steps.",
    with: "Put the values in the run script instead.",
    suspend: "An Action cannot contain a gate. Move the gate to the job.",
    artifacts: "List the artifacts on the job's step that uses the Action.",
  }),
];
