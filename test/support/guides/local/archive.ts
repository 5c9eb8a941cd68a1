import type { BlockTest } from "../blocks.ts";
import { apply, job, workflowRun } from "./manifests.ts";

/** Leaves a failed run with an artifact in the archive only. */
const archivedRun = (name: string): string => `
  ${apply(workflowRun(name, { build: job({ run: 'echo packed | tee "$KRUNTIME_ARTIFACTS_DIR/report.txt"' }), test: job({ run: "false" }) }))}
  kubectl wait workflowrun/${name} --for=jsonpath='{.status.phase}'=Failed --timeout=60s
  kubectl delete workflowrun ${name}
`;

export const archive: readonly BlockTest[] = [
  {
    page: "docs/concepts/archive.md",
    contains: "list-archived",
    script: (block) => archivedRun("to-find") + block,
    output: "to-find Failed JobFailed ...\nto-find Failed JobFailed ...",
  },
  {
    page: "docs/concepts/archive.md",
    contains: "krt logs",
    replace: { nightly: "to-read" },
    script: (block) => archivedRun("to-read") + block,
    output: "...packed\nkind: ArchivedWorkflowRun",
  },
  {
    page: "docs/concepts/archive.md",
    contains: "delete-archived",
    replace: { nightly: "to-erase" },
    script: (block) => archivedRun("to-erase") + block,
  },
  {
    page: "docs/concepts/archive.md",
    contains: "metadata.uid",
    replace: { demo: "to-identify" },
    script: (block) => archivedRun("to-identify") + block,
    output: "...-...-...-...-...",
  },
];
