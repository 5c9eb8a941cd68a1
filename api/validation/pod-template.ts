/** The parts of a Pod template that the rules read. Kubernetes validates the rest when it creates the Pods. */
export interface TemplateContainer {
  readonly name: string;
  readonly image?: unknown;
  readonly command?: unknown;
  readonly args?: unknown;
  readonly env?: unknown;
  readonly lifecycle?: unknown;
  readonly securityContext?: unknown;
  readonly volumeMounts?: unknown;
}

export interface PodTemplate {
  readonly metadata?: { readonly labels?: unknown; readonly annotations?: unknown };
  readonly spec: {
    readonly containers: readonly TemplateContainer[];
    readonly initContainers?: unknown;
    readonly [field: string]: unknown;
  };
}

/** Returns the value if it is an object, and an empty object otherwise. */
export function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value) ? { ...value } : {};
}

/** Returns the value if it is a list, and an empty list otherwise. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns all containers with their field paths. */
export function containersOf(template: PodTemplate): { path: string; container: Readonly<Record<string, unknown>> }[] {
  return (["initContainers", "containers"] as const).flatMap((list) =>
    listOf(template.spec[list]).map((container, index) => ({
      path: `spec.template.spec.${list}[${index}]`,
      container: objectOf(container),
    })),
  );
}
