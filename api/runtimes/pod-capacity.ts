import { parseJson } from "#util/json.ts";
import { type Amounts, amountsOf } from "../kubernetes/quantity.ts";
import { annotations } from "../labels.ts";
import type { KubeObject } from "../meta.ts";
import { capacityOf } from "./spec.ts";

/** A Pod whose capacity annotation cannot be parsed has no capacity, so that no Run is assigned to it. */
const noCapacity: Amounts = {};

/**
 * The logical capacity that a Pod declares. Defaults to `runs: 2`. Nothing is derived from the containers of an older
 * Pod, because its agent enforces the declared amounts and would hand the Run back.
 */
export function capacityOfPod(pod: KubeObject): Amounts {
  const text = pod.metadata.annotations?.[annotations.capacity];
  if (text === undefined) return capacityOf({}) ?? noCapacity;

  try {
    const value: unknown = parseJson(text);
    if (typeof value !== "object" || value === null || Array.isArray(value)) return noCapacity;
    return amountsOf(value as Record<string, number | string>) ?? noCapacity;
  } catch {
    return noCapacity;
  }
}
