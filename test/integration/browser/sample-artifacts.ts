import { crc32, deflateSync } from "node:zlib";

/** Returns a shell command that stores a file as an artifact. */
export const store = (path: string, contents: string | Buffer): string =>
  `echo ${Buffer.from(contents).toString("base64")} | base64 -d | install -D -m 644 /dev/stdin "$KRUNTIME_ARTIFACTS_DIR/${path}"`;

/** Returns a shell command that writes a step summary. */
export const summarize = (markdown: string): string => `cat >>"$KRUNTIME_STEP_SUMMARY" <<'END'\n${markdown}\nEND`;

/** Returns a black PNG image with one bit for each pixel. */
export function png(width: number, height: number): Buffer {
  const header = Buffer.concat([uint32(width), uint32(height), Buffer.of(1, 0, 0, 0, 0)]);
  const pixels = Buffer.alloc((1 + Math.ceil(width / 8)) * height);
  return Buffer.concat([
    Buffer.from("\x89PNG\r\n\x1a\n", "latin1"),
    chunk("IHDR", header),
    chunk("IDAT", deflateSync(pixels)),
    chunk("IEND", Buffer.alloc(0)),
  ]);
}

function chunk(type: string, data: Buffer): Buffer {
  const body = Buffer.concat([Buffer.from(type), data]);
  return Buffer.concat([uint32(data.length), body, uint32(crc32(body))]);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
