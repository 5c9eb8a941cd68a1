import type { ControllerAddOn } from "#controllers/add-on.ts";
import { createFunctionController } from "./controller/index.ts";

export default {
  createController: (deps, informers, cluster) => createFunctionController(deps, informers, cluster?.installation),
} satisfies ControllerAddOn;
