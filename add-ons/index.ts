/** The list of add-ons. To remove an add-on from the servers, delete its folder, and its name in this file. */
import { registerBatches } from "./batches/index.ts";
import { registerE2b } from "./e2b/index.ts";
import { registerFunctions } from "./functions/index.ts";
import { registerGithub } from "./github/index.ts";
import type { Parts } from "./register.ts";
import { registerSessions } from "./sessions/index.ts";

const addOns = [registerFunctions, registerSessions, registerBatches, registerGithub, registerE2b];

/** Loads the parts that the add-ons have registered for a component. */
export async function loadAddOns<Component extends keyof Parts>(component: Component): Promise<Parts[Component][]> {
  const modules: Promise<{ readonly default: unknown }>[] = [];
  for (const addOn of addOns) {
    addOn((name: keyof Parts, load) => {
      if (name === component) modules.push(load());
    });
  }

  return (await Promise.all(modules)).map((module) => module.default as Parts[Component]);
}

/** Gives the workflow compiler its other syntaxes. Call this before a process compiles a workflow. */
export async function loadDialects(): Promise<void> {
  const { useDialects } = await import("#workflows/compile/dialects.ts");
  useDialects(await loadAddOns("compiler"));
}
