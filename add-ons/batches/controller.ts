import type { ControllerAddOn } from "#controllers/add-on.ts";
import { createBatchController } from "./controller/controller.ts";

export default {
  createController: (deps, informers, cluster) => createBatchController(deps, informers, cluster !== undefined),
} satisfies ControllerAddOn;
