import type { Register } from "../register.ts";

/** Sessions: Runs that stay open for commands, files and ports. */
export function registerSessions(register: Register): void {
  register("agent", () => import("./agent.ts"));
  register("extension-api", () => import("./extension-api.ts"));
  register("gateway", () => import("./gateway.ts"));
  register("local", () => import("./local.ts"));
  register("webhook", () => import("./webhook.ts"));
}
