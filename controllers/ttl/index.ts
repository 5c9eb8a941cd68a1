export { createRunTtl, createSnapshotTtl, createWorkflowRunTtl } from "./controller.ts";
