import type { InstallContext, Provided } from "./context.ts";
import { provideNode } from "./node/provide.ts";
import { providePython } from "./python/provide.ts";

const providers = { python: providePython, node: provideNode } as const;

/**
 * Prepares the packages for the program of an attempt. It is called before each step of a job, so it must do little if
 * they are ready.
 *
 * @returns undefined if a function has no dependencies
 */
export const provideFor = (context: InstallContext): Promise<Provided | undefined> =>
  providers[context.install.language](context);
