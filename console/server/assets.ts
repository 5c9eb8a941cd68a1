import { gzipSync } from "node:zlib";

/** One file of the page. */
export interface Asset {
  readonly type: string;
  readonly content: Buffer;
  readonly gzip?: Buffer;
}

/** Files by URL path, e.g. `/index.html`. */
export type Assets = ReadonlyMap<string, Asset>;

const types: Readonly<Record<string, string>> = {
  html: "text/html; charset=utf-8",
  js: "text/javascript; charset=utf-8",
  css: "text/css; charset=utf-8",
  svg: "image/svg+xml",
  json: "application/json",
};

/** Prepares the files for serving. They are compressed once, at startup. */
export function assetsOf(files: Iterable<readonly [path: string, text: string]>): Assets {
  return new Map(Array.from(files, ([path, text]) => [path, assetOf(path, text)]));
}

function assetOf(path: string, text: string): Asset {
  const content = Buffer.from(text);
  const type = types[path.split(".").at(-1) ?? ""] ?? "application/octet-stream";
  return { type, content, ...(content.length > 1024 && { gzip: gzipSync(content, { level: 9 }) }) };
}
