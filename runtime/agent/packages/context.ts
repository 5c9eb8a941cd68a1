import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { RunInstall } from "#api/kinds/run.ts";
import { download } from "#runtime/artifacts/download.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import type { Lookup } from "#runtime/references/lookup.ts";
import type { ArtifactStore } from "#stores/port.ts";
import { withStore } from "../artifacts/transfer.ts";
import type { Attempt, AttemptContext } from "../attempts/attempt.ts";
import { InstallFailedError } from "../dependencies/files.ts";
import { type Project, readProject } from "./project.ts";

/** An attempt that needs the packages of its project. */
export interface PackageContext extends AttemptContext {
  readonly attempt: Attempt;
  readonly install: RunInstall;
  /** The files of the project. */
  readonly artifact: ArtifactRef;
  /** The request of the Run's program. */
  readonly base: ExecuteRequest;
  readonly lookup: Lookup;
  /** Writes a line to the Run's log. */
  readonly note: (line: string) => Promise<void>;
  readonly signal: AbortSignal;
}

export function fromStore<T>(context: PackageContext, transfer: (store: ArtifactStore) => Promise<T>): Promise<T> {
  return withStore(context, context.attempt.run, context.signal, async (store) => {
    if (store === undefined) throw new InstallFailedError("the Runtime has no artifactStore to read the source from");
    return transfer(store);
  });
}

export function fetchProject(context: PackageContext): Promise<Project> {
  const { artifact, deps, signal } = context;
  return fromStore(context, async (store) => {
    const project = Promise.withResolvers<Project>();
    await download(store, artifact, signal, (bytes) =>
      readProject(bytes, deps.artifactLimits.tree).then(project.resolve),
    );
    return project.promise;
  });
}
