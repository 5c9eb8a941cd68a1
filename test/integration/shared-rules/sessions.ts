import type { Column } from "./rules.ts";
import { sessionMaintenance } from "./session-maintenance.ts";

export const sessions: Column = {
  maintenance: sessionMaintenance,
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
