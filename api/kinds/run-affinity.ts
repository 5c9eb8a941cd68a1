/** The rules in `spec.affinity` of a Run, which place it near other Runs or away from them. */

import { type Static, Type } from "@sinclair/typebox";
import { AtomicList, Enum, MapOf } from "../schema/kind.ts";

const LabelSelector = Type.Object(
  {
    matchLabels: Type.Optional(
      MapOf(Type.String({ maxLength: 63 }), {
        description: "Labels that a Run must have. All of them must match.",
        maxProperties: 32,
      }),
    ),
    matchExpressions: Type.Optional(
      AtomicList(
        Type.Object({
          key: Type.String({ description: "Label key.", minLength: 1, maxLength: 317 }),
          operator: Enum(["In", "NotIn", "Exists", "DoesNotExist"], {
            description: "How the label relates to `values`.",
          }),
          values: Type.Optional(
            AtomicList(Type.String({ maxLength: 63 }), {
              description: "Label values for the operators `In` and `NotIn`.",
              maxItems: 32,
            }),
          ),
        }),
        { description: "Requirements on the labels of a Run. All of them must be met.", maxItems: 32 },
      ),
    ),
  },
  { description: "Selects Runs by their labels." },
);
export type LabelSelector = Static<typeof LabelSelector>;

const AffinityTerm = Type.Object(
  {
    labelSelector: LabelSelector,
    topologyKey: Enum(["kruntimes.io/runtime-pod", "kubernetes.io/hostname"], {
      description: "Topology domain of the term: the Runtime Pod, or the node. Only preferred terms can use the node.",
    }),
  },
  {
    description: "Selects the Runs that this Run should share a Pod with (affinity) or avoid (anti-affinity).",
  },
);
export type RunAffinityTerm = Static<typeof AffinityTerm>;

export const AffinityRules = (description: string) =>
  Type.Object(
    {
      requiredDuringSchedulingIgnoredDuringExecution: Type.Optional(
        AtomicList(AffinityTerm, {
          description:
            "Terms that a Pod must satisfy for the Run to be scheduled to it. The Run waits until a Pod satisfies them.",
          maxItems: 32,
        }),
      ),
      preferredDuringSchedulingIgnoredDuringExecution: Type.Optional(
        AtomicList(
          Type.Object({
            weight: Type.Integer({ description: "Weight of the term, from 1 to 100.", minimum: 1, maximum: 100 }),
            runAffinityTerm: AffinityTerm,
          }),
          { description: "Terms that the scheduler prefers to satisfy, but does not require.", maxItems: 32 },
        ),
      ),
    },
    { description },
  );
