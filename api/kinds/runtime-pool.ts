/** The fields of a Runtime that control how its Pods are added, replaced and evicted. */

import { Type } from "@sinclair/typebox";
import { Duration, Quantity } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { ResourceList } from "./runtime-pod.ts";

export const Autoscaling = Type.Object(
  {
    minReplicas: Type.Optional(
      Type.Integer({
        description: "Minimum number of Pods. If 0, an idle Runtime has no Pods. Defaults to `replicas`.",
        minimum: 0,
        maximum: 1000,
      }),
    ),
    maxReplicas: Type.Integer({
      description:
        "Maximum number of Pods of all sizes, without the old Pods of a rollout. If you lower it, the extra Pods accept no new work, and are removed when they are idle. If it equals the minimum, the Runtime can have one larger Pod in addition.",
      minimum: 1,
      maximum: 1000,
    }),
    maxResources: ResourceList(
      "Largest amounts of `cpu`, `memory` and devices, such as `nvidia.com/gpu`, that a Run or a job can request. A Pod then offers only what it requests from Kubernetes, a larger Run gets a larger Pod, and the pool yields idle Pods to work that is waiting for the cluster. Adding or removing a resource replaces the Pods.",
    ),
    spareSlots: Type.Optional(
      Type.Integer({
        description: "Number of free Run slots to keep ready for new Runs. Defaults to 0.",
        minimum: 0,
        maximum: 10000,
      }),
    ),
    idleTimeout: Type.Optional(
      Duration("How long a Pod must be unneeded before it is removed, from 1s to 24h. Defaults to 5m."),
    ),
  },
  {
    description: "Adds Pods when Runs are waiting, and removes idle Pods. If not set, the pool has `replicas` Pods.",
    "x-kubernetes-validations": [
      {
        rule: "!has(self.minReplicas) || self.minReplicas <= self.maxReplicas",
        message: "minReplicas must not be greater than maxReplicas",
        messageExpression:
          "'minReplicas must not be greater than maxReplicas, but minReplicas is %d and maxReplicas is %d'.format([self.minReplicas, self.maxReplicas])",
      },
    ],
  },
);

export const Rollout = Type.Object(
  {
    maxUnavailable: Type.Optional(
      Quantity({
        description:
          "Number or percentage (rounded up) of Pods that can be unavailable when the cluster or a quota has no capacity for new Pods. The controller then removes old Pods that have no Run and no workspace, but never the last working Pod. If 0, the rollout waits for capacity. Defaults to 1.",
        minimum: 0,
        pattern: patterns.percentage,
      }),
    ),
    waitTimeout: Type.Optional(
      Duration(
        "How long a rollout or a scale-down waits for the tasks, jobs and unsaved workspaces of a Pod. If `drain.timeout` is longer, it applies instead. A change replaces no Pods. Defaults to 6h, and can be at most 168h.",
      ),
    ),
  },
  { description: "How Pods are removed when the template changes or the pool shrinks." },
);

export const DisruptionBudget = Type.Object(
  {
    enabled: Type.Optional(
      Type.Boolean({
        description:
          "If false, the Runtime has no PodDisruptionBudget. Use this on clusters that reject `maxUnavailable: 0`, such as AKS during an upgrade. Defaults to true.",
      }),
    ),
  },
  { description: "Settings of the PodDisruptionBudget `runtime-NAME`, which blocks the eviction of busy Pods." },
);
