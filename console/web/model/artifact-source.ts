import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { withQuery } from "./paths.ts";

/** Identifies an artifact for the console's server, or one file in a directory artifact. */
export interface ArtifactSource {
  readonly resource: "runs" | "workflowruns";
  readonly namespace: string;
  readonly name: string;
  /** `job/artifact`, or `artifact` for a Run. */
  readonly path: string;
  readonly ref: ArtifactRef;
  /** The path of a file within a directory artifact. */
  readonly file?: string;
}

export function artifactUrl(route: string, { resource, namespace, name, path }: ArtifactSource): string {
  return ["/api", route, ...[resource, namespace, name, ...path.split("/")].map(encodeURIComponent)].join("/");
}

/** A Retry can replace an artifact. The digest makes the page load the new contents. */
export const previewUrl = (source: ArtifactSource): string =>
  withQuery(artifactUrl("artifact-previews", source), { file: source.file, digest: source.ref.digest });

export const listingUrl = (source: ArtifactSource): string =>
  withQuery(artifactUrl("artifact-files", source), { digest: source.ref.digest });

/**
 * Finds the file to which a summary refers. The path may begin with directories of the Pod, as in
 * `$KRUNTIME_ARTIFACTS_DIR/plot.png`, so the match can start at any of its parts.
 */
export function findFile(path: string, artifacts: readonly ArtifactSource[]): ArtifactSource | undefined {
  const parts = path.split("/").filter((part) => part !== "" && part !== ".");
  const matches = parts.flatMap((part, index) => {
    const file = parts.slice(index + 1).join("/");
    const type = file === "" ? "File" : "Directory";
    const found = artifacts.find(({ ref }) => ref.name === part && ref.type === type);
    return found === undefined ? [] : [{ ...found, ...(file !== "" && { file }) }];
  });
  return matches[0];
}
