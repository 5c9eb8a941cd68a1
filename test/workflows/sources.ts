import { tarGz } from "#runtime/artifacts/testing/archives.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { only } from "#stores/streams.ts";
import { sha256 } from "#util/hash.ts";
import { sourceFile } from "./facts.ts";
import type { Scenario } from "./scenario.ts";

const dependencyFiles = [
  { path: "package.json", content: '{"dependencies": {"greeting": "1"}}' },
  { path: "requirements.txt", content: "greeting==1" },
  {
    path: "app/pyproject.toml",
    content: 'project.optional-dependencies.plots = ["greeting==1"]\ndependency-groups.dev = ["checker==1"]',
  },
];

/** Replaces each generated `source.path` with an artifact, as krt does with a real folder. */
export async function uploadSources(original: Scenario, store: ArtifactStore): Promise<Scenario> {
  const scenario = structuredClone(original);
  for (const workflow of Object.values(scenario.program.workflows)) {
    const { path, ...settings } = workflow.source ?? {};
    if (path === undefined) continue;
    const archive = tarGz({ path: sourceFile, content: path }, ...dependencyFiles);
    const target = { runUid: `source_${sha256(path).slice(0, 48)}`, name: "content" };
    const stored = await store.put(target, only(archive), { maxBytes: archive.length });
    workflow.source = { ...settings, artifact: { name: "source", type: "Directory", driver: store.driver, ...stored } };
  }
  return scenario;
}
