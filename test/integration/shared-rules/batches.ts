import type { Column } from "./rules.ts";

export const batches: Column = {
  maintenance: "pending",
  limits: "pending",
  failure: "pending",
  logs: "pending",
  pinnedCode: "pending",
  oldVersion: "pending",
  references: "pending",
  emptyInput: "pending",
  expiry: "pending",
  deletion: "pending",
  retention: "pending",
};
