import type { ExposedMetric } from "./metrics.ts";

/** What an add-on contributes to a server that has flags, metrics and a lifetime. */
export interface ServerAddOn<Deps, Instance> {
  readonly flagNames?: readonly string[];
  /** Creates the add-on without starting it. @throws UsageError if a flag is invalid */
  create(deps: Deps, flags: Partial<Record<string, string>>): Instance & AddOnLifecycle;
}

interface AddOnLifecycle {
  metrics?(): readonly ExposedMetric[];
  /** Called before the server listens. */
  start?(): Promise<void>;
  /** Called while the server finishes its last requests. */
  drain?(): Promise<void> | undefined;
  /** Called after the server has closed. */
  close?(): Promise<void>;
}
