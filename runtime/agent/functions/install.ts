/** Gives a function the packages of its source. */
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import type { Attempt, AttemptContext } from "../attempts/attempt.ts";
import { sourceDirectory } from "../attempts/prepare.ts";
import type { InstallContext } from "../dependencies/context.ts";
import { provideFor } from "../dependencies/languages.ts";
import { directorySource } from "../dependencies/source.ts";
import type { Handler } from "./handler.ts";

/** Returns the handler, changed so that it finds its packages. */
export type InstallDependencies = (
  handler: Handler,
  hooks: Pick<InstallContext, "note" | "signal">,
) => Promise<Handler>;

const languages = { "worker.py": "python", "worker.mjs": "node", "worker.sh": undefined } as const;

export const dependencyInstaller =
  (context: AttemptContext, attempt: Attempt, base: ExecuteRequest): InstallDependencies =>
  async (handler, hooks) => {
    const language = languages[handler.program];
    if (language === undefined) return handler;

    const { deps } = context;
    const { spec } = attempt.run;
    const timeout = spec.mode?.function?.installTimeout;
    const directory = sourceDirectory(spec, attempt.layout);
    const packages = await provideFor({
      ...context,
      ...hooks,
      attempt,
      install: { language, env: spec.env ?? [], ...(timeout !== undefined && { timeout }) },
      isFunction: true,
      variables: await programEnvironment(spec, new Lookup(deps.references, deps.self.runtime, spec.workspace?.name)),
      source: await directorySource(deps, directory),
      directory,
      base,
      // A function is not ready until it has loaded, so it has no separate state for the installation.
      announce: async () => {},
    });
    return { ...handler, packages };
  };
