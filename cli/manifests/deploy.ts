import { importedFrom } from "#api/github/repository.ts";
import type { Workflow } from "#api/kinds/workflow.ts";
import type { KubeObject } from "#api/meta.ts";
import { isTemplate, isWork, isWorkflow } from "#sdk/definitions/definition.ts";
import { createOrReplace } from "#sdk/definitions/store.ts";
import { CliError } from "../errors.ts";
import { describeStored, type Store, type SubmitDeps, storeDefinitions, validateDefinitions } from "./definitions.ts";
import { rankOf } from "./kinds.ts";
import { type Manifest, nameOf } from "./manifest.ts";

/**
 * Validates the definitions of files, uploads their sources, and stores the definitions.
 *
 * @throws ManifestError if the cluster rejects a manifest; StatusError for any other failure
 */
export async function deploy(manifests: readonly Manifest[], deps: SubmitDeps): Promise<void> {
  if (!manifests.some(isTemplate)) {
    throw new CliError("there is nothing to deploy: the files contain no Workflow or Action", {
      advice: "To store other kinds, use `kubectl apply`.",
    });
  }

  const ordered = manifests
    .filter((manifest) => !isWork(manifest))
    .sort((a, b) => rankOf(a.resource) - rankOf(b.resource));
  const definitions = await validateDefinitions(ordered, store, deps);
  // Uploads need the Runtimes of the files, and can fail, so the templates are stored last.
  const others = definitions.filter((manifest) => !isTemplate(manifest));
  await storeDefinitions(others, store, deps);
  const templates: Manifest[] = [];
  for (const template of definitions.filter(isTemplate))
    templates.push(await deps.sources.upload(template, deps.client));
  await storeDefinitions(templates, store, deps);
  for (const work of manifests.filter(isWork)) deps.note(`${nameOf(work)} skipped, because deploying starts no runs`);
}

const store: Store = async (manifest, client) => {
  const result = await createOrReplace(manifest, client, (existing) => requireSameRepository(manifest, existing));
  const tool = releaseToolOf(result.stored);
  const warnings = tool ? [`  warning: ${tool} has its own copy of this object, and can undo your changes`] : [];
  return [...describeStored(manifest, result), ...warnings];
};

/** Most repositories have a file `ci.yml`, so an import of one repository must not replace the import of another. */
function requireSameRepository(manifest: Manifest, existing: KubeObject): void {
  if (!isWorkflow(manifest) || !manifest.object.spec) return;

  const [stored, deployed] = [existing, manifest.object].map((object) => importedFrom((object as Workflow).spec));
  if (stored === undefined || deployed === undefined || stored === deployed) return;

  throw new CliError(`${nameOf(manifest)} belongs to the repository ${stored}, but yours is from ${deployed}`, {
    advice:
      "If these are two repositories, rename your workflow file or use another namespace. If the repository has moved, delete the stored Workflow first.",
  });
}

/** Returns the tool that has its own copy of an object, and will restore that copy. */
function releaseToolOf({ metadata }: KubeObject): string | undefined {
  const marks = { ...metadata.labels, ...metadata.annotations };
  if ("argocd.argoproj.io/tracking-id" in marks) return "Argo CD";
  if ("kustomize.toolkit.fluxcd.io/name" in marks) return "Flux";
  if ("meta.helm.sh/release-name" in marks) return "Helm";

  const controller = metadata.ownerReferences?.find((owner) => owner.controller);
  return controller && `${controller.kind} ${controller.name}`;
}
