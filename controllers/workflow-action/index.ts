export { type ActionResult, createResultWriter } from "./answer.ts";
export { type ActionSettings, createWorkflowActionController } from "./controller.ts";
export { isTarget, needsArchive, rejectionOf } from "./rejection.ts";
export { stamp } from "./stamp.ts";
export { resultsWithoutTarget } from "./without-target.ts";
