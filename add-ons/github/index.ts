import type { Register } from "../register.ts";

/** GitHub's workflow files, and the step runner that also executes the built-in actions. */
export function registerGithub(register: Register): void {
  register("compiler", () => import("./compiler.ts"));
  register("controller", () => import("./controller.ts"));
  register("github-step", () => import("./github-step.ts"));
}
