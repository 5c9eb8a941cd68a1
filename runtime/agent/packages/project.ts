/**
 * Reads a project from its artifact. The working directory would not do: a program can edit it, and would then choose
 * the packages of other Runs.
 */
import { createHash } from "node:crypto";
import { showBytes, type TreeLimits } from "#runtime/artifacts/limits.ts";
import { readTarGz } from "#stores/read-tar.ts";
import { sha256 } from "#util/hash.ts";
import { dependencyFiles, InstallFailedError, maxFileBytes } from "../dependencies/files.ts";

export interface Project {
  /** The hash of each file, by its path. A link has {@link linkPrefix} and the hash of its target. */
  readonly hashes: ReadonlyMap<string, string>;
  /** The dependency files, and the small files that they may include. */
  readonly texts: ReadonlyMap<string, string>;
}

export const linkPrefix = "link:";

const mayBeIncluded = /\.(txt|in|lock)$|\/pyproject\.toml$/;
const maxIncludedBytes = 512 * 1024;
const maxPathsBytes = 16 * 2 ** 20;

/** @throws InstallFailedError, ArtifactInvalidError */
export async function readProject(archive: AsyncIterable<Uint8Array>, limits: TreeLimits): Promise<Project> {
  const hashes = new Map<string, string>();
  const texts = new Map<string, string>();
  const total = { bytes: 0, paths: 0, texts: 0 };
  await readTarGz(archive, async ({ path, type, sizeBytes, linkPath = "" }, content) => {
    total.bytes += sizeBytes;
    total.paths += path.length;
    if (hashes.size >= limits.entries || total.bytes > limits.bytes || total.paths > maxPathsBytes)
      throw new InstallFailedError("the source has too many files or bytes; leave out the files that you do not need");
    if (type === "Directory") return;
    const isRequired = dependencyFiles.python.some((name) => name === path);
    if (type !== "File") {
      if (isRequired) throw new InstallFailedError(`${path} must be a regular file, not a link`);
      hashes.set(path, linkPrefix + sha256(linkPath));
      return;
    }
    if (isRequired && sizeBytes > maxFileBytes)
      throw new InstallFailedError(`${path} is larger than the limit of ${showBytes(maxFileBytes)}`);
    const fits = sizeBytes <= maxIncludedBytes && total.texts < maxFileBytes;
    const chunks: Uint8Array[] | undefined = isRequired || (fits && mayBeIncluded.test(path)) ? [] : undefined;
    const hash = createHash("sha256");
    for await (const chunk of content) {
      hash.update(chunk);
      chunks?.push(chunk);
    }
    hashes.set(path, hash.digest("base64"));
    if (chunks === undefined) return;
    total.texts += sizeBytes;
    texts.set(path, decode(Buffer.concat(chunks)));
  });
  return { hashes, texts };
}

/** In PowerShell, `pip freeze > requirements.txt` writes UTF-16, which pip accepts. */
const decode = (bytes: Buffer): string => new TextDecoder(bytes[0] === 0xff ? "utf-16le" : "utf-8").decode(bytes);
