import type { Register } from "../register.ts";

/** Functions: handlers that stay loaded and answer calls. */
export function registerFunctions(register: Register): void {
  register("agent", () => import("./agent.ts"));
  register("controller", () => import("./controller.ts"));
  register("extension-api", () => import("./extension-api.ts"));
  register("gateway", () => import("./gateway.ts"));
  register("local", () => import("./local.ts"));
  register("webhook", () => import("./webhook.ts"));
}
