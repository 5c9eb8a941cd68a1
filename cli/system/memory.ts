import { totalmem } from "node:os";

/**
 * The memory that a Pod of a built-in local Runtime offers. The minimum admits every job that fits on the Helm chart's
 * Runtimes.
 */
export const localPodMemory = (): string => `${Math.max(4, Math.ceil(totalmem() / 2 ** 30))}Gi`;
