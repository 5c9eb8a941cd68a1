import type { BlockTest } from "../blocks.ts";
import { apply } from "./manifests.ts";

const page = "docs/concepts/workspaces.md";

const workspace = (name: string) =>
  apply({
    apiVersion: "kruntimes.io/v1alpha1",
    kind: "PersistentWorkspace",
    metadata: { name },
    spec: { runtime: "bash" },
  });

const saved = (name: string) => `${workspace(name)}
  kubectl patch persistentworkspace ${name} --type merge -p '{"spec": {"save": true}}'
  kubectl wait persistentworkspace/${name} --for=condition=Saved --timeout=2m
`;

export const workspaces: readonly BlockTest[] = [
  {
    page,
    contains: "krt workspace restore",
    replace: { cache: "by-krt", "$ ": "" },
    script: (block) => saved("by-krt") + block.split("\n", 1).join(),
    output: "Restored workspace by-krt as by-krt-2",
  },
  {
    page,
    contains: "condition=Saved",
    replace: { cache: "to-save" },
    script: (block) => workspace("to-save") + block,
    output: "...to-save condition met",
  },
];
