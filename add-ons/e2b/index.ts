import type { Register } from "../register.ts";

/** The E2B-compatible API, which serves sandboxes to E2B's SDKs. */
export function registerE2b(register: Register): void {
  register("gateway", () => import("./gateway.ts"));
  register("local", () => import("./local.ts"));
}
