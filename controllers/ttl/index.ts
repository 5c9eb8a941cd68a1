export { createBatchTtl, createRunTtl, createSnapshotTtl, createWorkflowRunTtl } from "./controller.ts";
