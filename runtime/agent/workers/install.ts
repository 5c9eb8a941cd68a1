/** Gives a function the packages of its source. */
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { programEnvironment } from "#runtime/references/environment.ts";
import { Lookup } from "#runtime/references/lookup.ts";
import { errorMessage } from "#util/error-message.ts";
import type { Attempt, AttemptEffectDeps } from "../attempts/attempt.ts";
import { sourceDirectory } from "../attempts/prepare.ts";
import type { InstallContext, Provided } from "../dependencies/context.ts";
import { InstallFailedError, InstallInterruptedError, installFailureReason } from "../dependencies/errors.ts";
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
  (context: AttemptEffectDeps, attempt: Attempt, base: ExecuteRequest): InstallDependencies =>
  async (handler, hooks) => {
    const language = languages[handler.program];
    if (language === undefined) return handler;

    try {
      return { ...handler, packages: await provide({ ...context, ...hooks, attempt, base }, language) };
    } catch (error) {
      // Elsewhere in an attempt, errors of files and stores have other reasons.
      const reason = installFailureReason(error);
      const isExplained = error instanceof InstallFailedError || error instanceof InstallInterruptedError;
      throw reason === undefined || isExplained ? error : new InstallInterruptedError(reason, errorMessage(error));
    }
  };

async function provide(
  context: AttemptEffectDeps & Pick<InstallContext, "attempt" | "base" | "note" | "signal">,
  language: InstallContext["install"]["language"],
): Promise<Provided | undefined> {
  const { deps, attempt } = context;
  const { spec } = attempt.run;
  const timeout = spec.mode?.function?.installTimeout;
  const directory = sourceDirectory(spec, attempt.layout);

  return provideFor({
    ...context,
    install: { language, env: spec.env ?? [], ...(timeout !== undefined && { timeout }) },
    isFunction: true,
    variables: await programEnvironment(spec, new Lookup(deps.references, deps.self.runtime, spec.workspace?.name)),
    source: await directorySource(deps, directory, spec.artifactInputs ?? []),
    directory,
    // A function is not ready until it has loaded, so it has no separate state for the installation.
    announce: async () => {},
  });
}
