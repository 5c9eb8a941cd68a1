/** Derives the template of a larger shared Pod from the template of the pool. */
import { amountOf, formatAmount } from "#api/kubernetes/quantity.ts";
import { annotations } from "#api/labels.ts";
import { capacityOfSize, requestsOfSize, type Size, type Sizing, templateSize } from "#api/runtimes/sizes.ts";
import type { PodTemplateSpec } from "#kube/builtin.ts";
import { hash8 } from "#util/hash.ts";
import { withCapacity } from "./pod-template.ts";
import { withContainers } from "./workspace-containers.ts";

/** The executor shares the container, and must not take memory from the Run that requested it. */
const executorBytes = 128 * 2 ** 20;

export function sizedTemplate(template: PodTemplateSpec, size: Size, sizing: Sizing): PodTemplateSpec {
  if (size === templateSize) return template;

  const { memory, ...others } = requestsOfSize(size);
  const bytes = memory === undefined ? undefined : (amountOf("memory", memory) ?? 0) + executorBytes;
  const requests = { ...others, ...(bytes && { memory: formatAmount("memory", bytes) }) };
  const { metadata, spec } = withCapacity(withContainers(template, { requests }), capacityOfSize(size, sizing));

  return { metadata: { ...metadata, annotations: { ...metadata?.annotations, [annotations.size]: size } }, spec };
}

/** Each size needs a separate hash, because the hash is the selector of its ReplicaSet. */
export const sizedHash = (hash: string, size: Size): string => (size === templateSize ? hash : hash8([hash, size]));
