/**
 * Writes gzip (RFC 1952) without spending time on data that is already compressed, such as images and packages. As in pigz, the
 * chunks are compressed independently, and form one ordinary stream.
 */
import { promisify } from "node:util";
import { constants, crc32, deflateRaw, deflateRawSync } from "node:zlib";
import { rechunk } from "#util/rechunk.ts";
import { mapAhead } from "#util/task-window.ts";

const chunkBytes = 1024 * 1024;
const concurrentChunks = 3;
const sampleCount = 16;
const sampleBytes = 256;
/** Compression must shrink the samples to this share of their size. */
const worthwhileRatio = 0.85;

const header = Buffer.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3);
const emptyFinalBlock = Buffer.of(3, 0);
const deflate = promisify(deflateRaw);

/** The same bytes always give the same result, however the source divides them. */
export async function* gzip(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let checksum = 0;
  let length = 0;
  yield header;
  yield* mapAhead(rechunk(bytes, chunkBytes), concurrentChunks, (chunk) => {
    checksum = crc32(chunk, checksum);
    length += chunk.length;
    // An output buffer that fits the whole result needs only one call on the thread pool.
    return deflate(chunk, {
      level: levelFor(chunk),
      finishFlush: constants.Z_SYNC_FLUSH,
      chunkSize: chunk.length + 1024,
    });
  });
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(checksum);
  trailer.writeUInt32LE(length % 2 ** 32, 4);
  yield Buffer.concat([emptyFinalBlock, trailer]);
}

function levelFor(chunk: Uint8Array): number {
  if (chunk.length < chunkBytes) return constants.Z_DEFAULT_COMPRESSION;
  // The odd distance keeps the samples from always hitting the headers of equally large files.
  const distance = Math.floor(chunkBytes / (sampleCount + 0.3));
  const starts = Array.from({ length: sampleCount }, (_, index) => index * distance);
  const samples = Buffer.concat(starts.map((start) => chunk.subarray(start, start + sampleBytes)));
  const ratio = deflateRawSync(samples, { level: constants.Z_BEST_SPEED }).length / samples.length;
  return ratio < worthwhileRatio ? constants.Z_BEST_SPEED : constants.Z_NO_COMPRESSION;
}
