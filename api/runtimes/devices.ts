interface Container {
  readonly resources?: { readonly limits?: object };
}

export interface PodContainers {
  readonly initContainers?: readonly Container[];
  readonly containers: readonly Container[];
}

/** Returns the names of a Pod's extended resources. Kubernetes requires a limit for each, and its name has a domain. */
export function devicesOf({ initContainers = [], containers }: PodContainers): string[] {
  const limited = [...initContainers, ...containers].flatMap(({ resources }) => Object.keys(resources?.limits ?? {}));
  return [...new Set(limited)].filter((name) => name.includes("/"));
}
