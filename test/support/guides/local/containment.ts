import { type BlockTest, save } from "../blocks.ts";
import { apply, bashRuntime } from "./manifests.ts";

/** Returns the commands of a block that also shows their output. */
const commandsOf = (block: string): string => [...block.matchAll(/^\$ (.*)$/gm)].map(([, line]) => line).join("\n");

const confinedRuntime = apply({ ...bashRuntime, metadata: { name: "confined" } });

export const containment: readonly BlockTest[] = [
  {
    page: "docs/operations/limits.md",
    contains: "greedy",
    script: (block) => commandsOf(block).replace("\n", " || true\n"),
    output: "Reason: DiskLimitExceeded",
  },
  {
    page: "docs/operations/artifact-stores.md",
    contains: "refresh-installations",
    output: "...install their dependencies again",
  },
  {
    page: "docs/operations/artifact-stores.md",
    contains: "purge-installations",
    output: "...its Pods will delete them",
  },
  {
    page: "docs/operations/artifact-stores.md",
    contains: "kubectl get --raw",
    replace: { "my-team": "default", "runs/report": "runs/raw-report" },
    script: (block) => `${save("report.sh", 'echo all good > "$KRUNTIME_ARTIFACTS_DIR/summary.txt"')}
      krt run --runtime bash --name raw-report --file report.sh
      ${block}
      cat summary.txt`,
    output: "all good",
  },
  { page: "docs/operations/artifact-stores.md", contains: "kubectl annotate", output: "...python annotated" },
  {
    page: "docs/operations/administration.md",
    contains: "terminationGracePeriod",
    replace: { bash: "graceful" },
    script: (block) => apply({ ...bashRuntime, metadata: { name: "graceful" } }) + block,
    output: "...graceful patched",
  },
  {
    page: "docs/operations/limits.md",
    contains: "kubectl patch",
    replace: { bash: "confined" },
    script: (block) => confinedRuntime + block,
    output: "...confined patched",
  },
  {
    page: "docs/operations/limits.md",
    contains: "jsonpath",
    replace: { bash: "reported" },
    script: (block) => `
      ${apply({ ...bashRuntime, metadata: { name: "reported" } })}
      until ${commandsOf(block)} | grep Landlock; do sleep 0.2; done`,
    output: "...Landlock...",
  },
];
