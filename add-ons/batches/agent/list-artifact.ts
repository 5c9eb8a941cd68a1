/** Turns an artifact into a stored list of items, because the controller cannot read the store. */
import { createHash } from "node:crypto";
import { maxUploadBytes, type UploadRef } from "#api/artifacts/upload-api.ts";
import { listOfText } from "#api/batches/item-text.ts";
import { maxArtifactListBytes, maxArtifactPathBytes, maxItemBytes, maxItems } from "#api/batches/limits.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Items, ListedItems } from "#api/kinds/chunk.ts";
import { readAll } from "#files/bytes.ts";
import { showBytes, type TreeLimits } from "#stores/artifact-limits.ts";
import { InputPacker } from "#stores/batch-inputs.ts";
import { ArtifactInvalidError, type ArtifactStore } from "#stores/port.ts";
import { readTarGz } from "#stores/read-tar.ts";
import { only } from "#stores/streams.ts";
import { Guard } from "#stores/tar-guard.ts";
import { uploadTarget } from "#stores/uploads.ts";
import { decodeText } from "#util/text-file.ts";
import { PathBudget } from "./path-budget.ts";

interface List extends Pick<Items, "format" | "contents"> {
  readonly list: Buffer;
}

/** @throws ArtifactInvalidError if the artifact is not a valid list; the errors of the store */
export async function listArtifact(
  store: ArtifactStore,
  ref: ArtifactRef,
  limits: TreeLimits,
  { allowEmpty }: Pick<Items, "allowEmpty"> = {},
): Promise<ListedItems> {
  async function put(bytes: Buffer): Promise<UploadRef> {
    const digest = `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
    await store.put(uploadTarget(store, digest), only(bytes), { maxBytes: maxUploadBytes });
    return { digest, sizeBytes: bytes.length };
  }

  const { list, ...rest } = await (ref.type === "File" ? linesIn(store, ref) : filesIn(read(store, ref), limits, put));
  let completions = 0;
  for (let start = 0, end = list.indexOf(0x0a); end >= 0; start = end + 1, end = list.indexOf(0x0a, start)) {
    if (end - start > maxItemBytes) {
      throw new ArtifactInvalidError(`item ${completions} is larger than ${maxItemBytes / 1024} KiB`);
    }

    if (++completions > maxItems) throw new ArtifactInvalidError(`it has more than ${maxItems} items`);
  }

  if (completions > 0) return { completions, items: { ...rest, upload: await put(list) } };
  if (allowEmpty) return { completions };
  throw new ArtifactInvalidError(
    "it has no items; to accept that, set batch.allow-empty in a job, or items.allowEmpty in a Batch",
  );
}

async function linesIn(store: ArtifactStore, ref: ArtifactRef): Promise<List> {
  if (ref.sizeBytes > maxArtifactListBytes) {
    throw new ArtifactInvalidError(`it is larger than ${showBytes(maxArtifactListBytes)}; list file names or URLs`);
  }

  const text = decodeText(await readAll(read(store, ref)));
  if (text === undefined || text.includes("\0")) {
    throw new ArtifactInvalidError("it is not UTF-8 text; to use files as the items, put them into a directory");
  }

  const found = listOfText(text);
  if ("problem" in found) throw new ArtifactInvalidError(`it ${found.problem}`);
  return { list: Buffer.from(found.lines), format: found.format };
}

async function filesIn(
  archive: AsyncIterable<Uint8Array>,
  limits: TreeLimits,
  put: (piece: Buffer) => Promise<UploadRef>,
): Promise<List> {
  const packer = new InputPacker(put);
  const guard = new Guard(limits);
  const budget = new PathBudget(maxArtifactPathBytes);
  await readTarGz(archive, async (entry, content) => {
    const { path, type, mode, modifiedAt = 0 } = entry;
    guard.admit(entry);
    if (type === "Directory") return;

    budget.take(path);
    await packer.add(
      { path, modifiedSeconds: Math.floor(modifiedAt / 1000), isExecutable: (mode & 0o111) !== 0 },
      content,
    );
  });
  return { ...(await packer.finish()), format: "Files" };
}

/** Yields the content of an artifact, and throws at its end if the content does not match the reference. */
async function* read(store: ArtifactStore, ref: ArtifactRef): AsyncGenerator<Uint8Array> {
  const opened = await store.open(ref);
  try {
    const hash = createHash("sha256");
    for await (const bytes of opened.read(0, ref.sizeBytes)) {
      hash.update(bytes);
      yield bytes;
    }

    if (`sha256:${hash.digest("hex")}` !== ref.digest) throw new ArtifactInvalidError("it was replaced or damaged");
  } finally {
    await opened.close();
  }
}
