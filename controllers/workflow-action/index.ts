export { type ActionSettings, createWorkflowActionController } from "./controller.ts";
export { isTarget, needsArchive } from "./observe-target.ts";
export { createResultWriter } from "./result-writer.ts";
export { stamp } from "./stamp.ts";
export { resultsWithoutTarget } from "./without-target.ts";
