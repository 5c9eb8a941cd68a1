import type { KubeObject, New } from "#api/meta.ts";
import type { ResourceType } from "#kube/resource.ts";
import { asNew, type Definition } from "#sdk/definitions/definition.ts";
import { findKind } from "./kinds.ts";
import { member } from "./members.ts";
import { isNonEmptyString, isUnset, metadataProblem, missing } from "./metadata.ts";
import type { ParsedDocument, Scalar } from "./parse.ts";
import type { Position, Problem } from "./problem.ts";
import { notAString } from "./wrong-type.ts";

/** An object from a file. It has a known kind and a name, but has not otherwise been validated. */
export interface Manifest extends Pick<Definition, "neededJobs"> {
  readonly file: string;
  readonly resource: ResourceType<KubeObject>;
  /** The object, including its namespace if the kind is namespaced. */
  readonly object: New<KubeObject> & { readonly [field: string]: unknown };
  /** For a GitHub workflow that is submitted to a cluster, the `github` context of runs that bring no event. */
  readonly defaultContext?: Readonly<Record<string, unknown>>;
  /** Returns the object as kubectl reads it from the file. Absent if krt has converted the file. */
  kubectlValue?(): unknown;
  at(path: string, inText?: Position): Position;
  scalar(path: string): Scalar | undefined;
  /** Returns a line of the file, counting from 1. */
  line(number: number): string;
}

/** `Workflow ci`, or `Run job-*` if the server generates the name. */
export function nameOf({ resource, object }: Pick<Manifest, "resource" | "object">): string {
  const { name, generateName } = object.metadata;
  return `${resource.kind} ${name || `${generateName}*`}`;
}

/**
 * Reads a document as an object.
 *
 * @param namespace given on the command line
 * @param fallback the namespace for objects that do not specify one
 */
export function toManifest(
  document: ParsedDocument,
  namespace: string | undefined,
  fallback = "default",
): Manifest | Problem {
  const { file, value, kubectlValue, at, scalar, line } = document;
  const problem = (path: string, message: string, advice?: string): Problem => ({ file, ...at(path), message, advice });
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    return problem("", "this document is not an object", "A manifest needs apiVersion, kind, metadata and spec.");
  }

  const apiVersion = member(value, "apiVersion");
  const kind = member(value, "kind");
  if (!isNonEmptyString(kind)) {
    const { message } = isUnset(kind) ? missing : notAString(kind, scalar("kind")?.source);
    return problem("kind", `kind ${message}`, "Specify the kind of object, e.g. kind: Workflow.");
  }

  if (!isNonEmptyString(apiVersion)) {
    const { message } = isUnset(apiVersion) ? missing : notAString(apiVersion, scalar("apiVersion")?.source);
    return problem(
      "apiVersion",
      `apiVersion ${message}`,
      "Specify the API version, e.g. apiVersion: kruntimes.io/v1alpha1.",
    );
  }

  const resource = findKind(apiVersion, kind);
  if ("message" in resource) return problem(resource.field, resource.message, resource.advice);

  const metadata = member(value, "metadata");
  const invalid = metadataProblem(metadata, (path) => scalar(path)?.source);
  if (invalid !== undefined)
    return problem(invalid.path, `${kind}: ${invalid.path} ${invalid.message}`, invalid.advice);

  const content = asNew(value);
  if (!resource.namespaced) return { file, resource, object: content as Manifest["object"], at, scalar, line };

  const declaredNamespace = member(metadata, "namespace");
  if (isNonEmptyString(declaredNamespace) && namespace !== undefined && declaredNamespace !== namespace) {
    const advice = "Remove metadata.namespace or omit --namespace.";
    return problem(
      "metadata.namespace",
      `namespace ${declaredNamespace} does not match --namespace ${namespace}`,
      advice,
    );
  }

  const targetNamespace = isNonEmptyString(declaredNamespace) ? declaredNamespace : (namespace ?? fallback);
  const object = { ...content, metadata: { ...content.metadata, namespace: targetNamespace } };
  return { file, resource, object: object as unknown as Manifest["object"], kubectlValue, at, scalar, line };
}

/** Finds objects that are defined more than once. */
export function duplicates(manifests: readonly Manifest[]): Problem[] {
  const first = new Map<string, Manifest>();
  const problems: Problem[] = [];
  for (const manifest of manifests) {
    const { resource, object, file, at } = manifest;
    const { name, namespace } = object.metadata;
    if (!name) continue;

    const key = JSON.stringify([resource.group, resource.kind, namespace, name]);
    const other = first.get(key);
    if (other === undefined) {
      first.set(key, manifest);
      continue;
    }

    const message = `${resource.kind} ${name} is already defined at ${other.file}:${other.at("metadata.name").line}`;
    problems.push({ file, ...at("metadata.name"), message, advice: "Rename or remove one of them." });
  }

  return problems;
}
