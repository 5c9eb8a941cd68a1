import type { Controller } from "#kube/controller.ts";
import type { ControllerDeps, Informers } from "./informers.ts";
import type { PoolSettings } from "./runtime-pool/index.ts";
import type { StepRunners } from "./workflow-run/step/runners.ts";

/** What an add-on contributes to the `controller` process. */
export interface ControllerAddOn {
  /** @param cluster undefined on a local cluster */
  createController?(deps: ControllerDeps, informers: Informers, cluster: PoolSettings["cluster"]): Controller;
  readonly stepRunners?: StepRunners;
}
