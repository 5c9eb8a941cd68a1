/**
 * The events within a pool that a Run can wait for. Only these events wake a class of waiting Runs, so the cost of an
 * event is proportional to the number of Runs that it can help.
 */
export type Topic = "runtime" | "pods" | "capacity" | "affinity" | `pod:${string}` | `workspace:${string}`;

/** The pool's Runtime was created, changed or deleted. */
export const runtimeTopic: Topic = "runtime";
/** A Pod of the pool became available or unavailable. */
export const podsTopic: Topic = "pods";
/** Capacity was freed on a Pod of the pool. */
export const capacityTopic: Topic = "capacity";
/** A Run started or ended on a Pod of the pool. */
export const affinityTopic: Topic = "affinity";
/** Either of the two events above, on this specific Pod. */
export const podTopic = (podKey: string): Topic => `pod:${podKey}`;
/** The named workspace in the namespace changed. */
export const workspaceTopic = (name: string): Topic => `workspace:${name}`;

/** Whether freed capacity is announced on the topic. */
export const isCapacityTopic = (topic: Topic): boolean => topic === capacityTopic || topic.startsWith(podTopic(""));
