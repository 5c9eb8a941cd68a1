import type { Register } from "../register.ts";

/** Batches: one handler for many items, with stored results. */
export function registerBatches(register: Register): void {
  register("agent", () => import("./agent.ts"));
  register("controller", () => import("./controller.ts"));
  register("extension-api", () => import("./extension-api.ts"));
  register("local", () => import("./local.ts"));
  register("webhook", () => import("./webhook.ts"));
}
