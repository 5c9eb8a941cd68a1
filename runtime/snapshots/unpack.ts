import { readAll } from "#files/bytes.ts";
import { allocatedBytes, type ClaimSpace } from "#files/space.ts";
import { nanosecondsOf, type TreeEntry, type TreeWriter } from "#files/trees.ts";
import { linkIntoUserWorkspace } from "#files/user-workspace.ts";
import { outputReadBytes } from "#runtime/outputs/parse.ts";
import { ArtifactInvalidError } from "#stores/port.ts";
import { readTar, type Visit } from "#stores/read-tar.ts";
import { only } from "#stores/streams.ts";
import { maxRewrittenBytes, type RewritePaths } from "#util/rewrite-paths.ts";
import { restoreCommandIds } from "./command-ids.ts";
import {
  LimitCounter,
  maxHeaderBytes,
  outputsName,
  type SessionFiles,
  savedDirectories,
  snapshotLimits,
  snapshotMode,
} from "./format.ts";
import { localTarget, relocator } from "./relocate.ts";

const kinds = new Map<string, TreeEntry["kind"]>([
  ["File", "File"],
  ["Directory", "Directory"],
  ["SymbolicLink", "Symlink"],
]);

/**
 * Replaces the files of a session with the files of a snapshot. A user can make a SessionSnapshot refer to any
 * artifact, so the archive is not trusted.
 *
 * @throws ArtifactInvalidError, FilesError. Errors of the source pass through unchanged.
 */
export async function unpackSnapshot(
  { files, trees, layout }: SessionFiles,
  bytes: AsyncIterable<Uint8Array>,
  limits = snapshotLimits,
  claim?: ClaimSpace,
): Promise<void> {
  const counter = new LimitCounter(limits);
  const directories = savedDirectories(layout);
  let current: { readonly prefix: string; readonly writer: TreeWriter } | undefined;
  let relocate: RewritePaths | undefined;
  let comment = "";
  const restore: Visit = async ({ path, type, linkPath, mode, sizeBytes, modifiedAt = 0 }, content) => {
    const isRelocated = sizeBytes <= maxRewrittenBytes && path !== outputsName;
    const relocated = isRelocated ? relocate?.(path, await readAll(content)) : undefined;
    const length = relocated?.length ?? sizeBytes;
    counter.addBytes(length);
    counter.addEntry(path);
    await claim?.(allocatedBytes(length));
    const kind = kinds.get(type);
    const directory = directories.get(path);
    if (kind === "Directory" && directory !== undefined) {
      await current?.writer.close();
      // An earlier try may have left files behind. A directory that is mounted can only be emptied.
      if (directory !== layout.userWorkspace) await files.remove(directory);

      await files.makeDirectory(directory);
      for await (const name of await files.names(directory)) await files.remove(`${directory}/${name}`);
      current = { prefix: `${path}/`, writer: await trees.write(directory) };
    } else if (kind === "File" && path === outputsName && layout.outputs && sizeBytes <= outputReadBytes) {
      await files.writeFile(layout.outputs, await readAll(content));
    } else if (kind !== undefined && current !== undefined && path.startsWith(current.prefix)) {
      const target = linkPath && localTarget(linkPath, layout);
      const entry = {
        path: path.slice(current.prefix.length),
        kind,
        mode: snapshotMode(kind, mode),
        modifiedAtNs: nanosecondsOf(modifiedAt),
        sizeBytes,
        target,
      };
      await current.writer.add(entry, relocated === undefined ? content : only(relocated));
    } else {
      throw new ArtifactInvalidError(`the archive is not a snapshot: it contains the ${type} "${path}"`);
    }
  };

  try {
    await readTar(bytes, restore, {
      maxAllMetaBytes: maxHeaderBytes(limits),
      onComment(origin) {
        comment = origin;
        relocate = relocator(origin, { files, trees, layout });
      },
    });
  } finally {
    await current?.writer.close();
  }

  const { attemptDirectory } = layout;
  if (comment && attemptDirectory) await restoreCommandIds(files, { attemptDirectory }, comment);
  // A stored snapshot from before release 0.2.0 has no comment. Its files can contain the path /workspace/home.
  if (!comment && layout.userWorkspace !== undefined) await linkIntoUserWorkspace(files, ["home"]);
}
