import type { Column } from "../kind-columns.ts";
import { apiVersion, group, labels, version } from "../labels.ts";
import type { CelRule } from "../schema/kind.ts";
import { withAdvice } from "../schema/patterns.ts";
import { withGoFields } from "../unsupported/go-fields.ts";
import type { KindEntry } from "./kinds.ts";
import { mapMembers, type Structural, structural } from "./structural.ts";

/** The parts of an apiextensions.k8s.io/v1 CustomResourceDefinition that kruntimes uses. */
export interface CustomResourceDefinition {
  readonly apiVersion: "apiextensions.k8s.io/v1";
  readonly kind: "CustomResourceDefinition";
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
  readonly spec: {
    readonly group: string;
    readonly scope: "Namespaced";
    readonly names: {
      readonly kind: string;
      readonly listKind: string;
      readonly plural: string;
      readonly singular: string;
      readonly shortNames?: readonly string[];
      readonly categories: readonly string[];
    };
    readonly versions: readonly [CustomResourceVersion];
  };
}

export interface CustomResourceVersion {
  readonly name: string;
  readonly served: true;
  readonly storage: true;
  readonly additionalPrinterColumns: readonly Column[];
  readonly selectableFields?: readonly { readonly jsonPath: string }[];
  readonly subresources: {
    readonly status?: Record<string, never>;
    readonly scale?: {
      readonly specReplicasPath: string;
      readonly statusReplicasPath: string;
      readonly labelSelectorPath: string;
    };
  };
  readonly schema: { readonly openAPIV3Schema: Structural };
}

/**
 * Builds the CustomResourceDefinition of a kind. `transition` is the rule that restricts `status` to the transitions of
 * the kind's statechart. It is a parameter because the statecharts depend on this folder.
 */
export function customResourceDefinition(entry: KindEntry, transition?: CelRule): CustomResourceDefinition {
  const { kind, plural } = entry.resource;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}`, labels: { [labels.name]: "kruntimes", [labels.partOf]: "kruntimes" } },
    spec: {
      group,
      scope: "Namespaced",
      names: {
        kind,
        listKind: `${kind}List`,
        plural,
        singular: kind.toLowerCase(),
        ...(entry.shortNames.length > 0 ? { shortNames: entry.shortNames } : {}),
        categories: ["kruntimes"],
      },
      versions: [
        {
          name: version,
          served: true,
          storage: true,
          additionalPrinterColumns: entry.columns,
          ...(entry.selectable.length > 0
            ? { selectableFields: entry.selectable.map((jsonPath) => ({ jsonPath })) }
            : {}),
          subresources: {
            ...(entry.status && { status: {} }),
            ...(entry.scale
              ? {
                  scale: {
                    specReplicasPath: ".spec.replicas",
                    statusReplicasPath: ".status.replicas",
                    labelSelectorPath: ".status.selector",
                  },
                }
              : {}),
          },
          schema: { openAPIV3Schema: explained(objectSchema(entry, transition)) },
        },
      ],
    },
  };
}

function objectSchema(entry: KindEntry, transition: CelRule | undefined): Structural {
  const status = entry.status && structural(entry.status, "$.status");
  // kstatus considers an object without an observedGeneration healthy, even if no controller has seen it yet.
  if (status !== undefined) status.default = { ...(status.default as object | undefined), observedGeneration: -1 };
  if (status !== undefined && transition !== undefined) {
    status["x-kubernetes-validations"] = [...(status["x-kubernetes-validations"] ?? []), transition];
  }

  return {
    description: entry.description,
    type: "object",
    required: ["spec"],
    properties: {
      apiVersion: { description: `Always \`${apiVersion}\`.`, type: "string" },
      kind: { description: `Always \`${entry.resource.kind}\`.`, type: "string" },
      metadata: metadataSchema(entry),
      spec: withGoFields(entry.resource.kind, structural(entry.spec, "$.spec")),
      ...(status && { status }),
    },
  };
}

/** Adds advice to every pattern, so that kubectl's errors explain the rule in words. */
function explained(node: Structural): Structural {
  const { pattern, properties, additionalProperties, items } = node;
  return {
    ...node,
    ...(pattern !== undefined && { pattern: withAdvice(pattern) }),
    ...(properties && { properties: mapMembers(properties, (_, member) => explained(member)) }),
    ...(additionalProperties && { additionalProperties: explained(additionalProperties) }),
    ...(items && { items: explained(items) }),
  };
}

/** The only part of metadata that a CRD can constrain is the name (apiextensions.k8s.io/v1). */
function metadataSchema({ name }: KindEntry): Structural {
  if (name === undefined) return { type: "object" };
  return {
    type: "object",
    properties: {
      name: {
        type: "string",
        ...(name.pattern === undefined ? {} : { pattern: name.pattern }),
        maxLength: name.maxLength,
      },
    },
  };
}
