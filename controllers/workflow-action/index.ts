export { type Answer, createAnswering } from "./answer.ts";
export { type ActionSettings, createWorkflowActionController } from "./controller.ts";
export { isTarget, needsArchive, rejectionOf } from "./rejection.ts";
export { stamp } from "./stamp.ts";
export { answersWithoutTarget } from "./without-target.ts";
