/** envd's `/files` routes, which stream the contents of files. */
import { once } from "node:events";
import { posix } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { Busboy } from "@fastify/busboy";
import { errorMessage } from "#util/error-message.ts";
import { expectedError, httpError, unsupported } from "./errors.ts";
import type { Exchange } from "./exchange.ts";
import { sandboxFiles } from "./files.ts";
import { absolutePath, type SandboxRoutes } from "./sandbox-call.ts";

const maxFilesPerUpload = 10_000;

type Write = (path: string | undefined, content: AsyncIterable<Uint8Array>) => Promise<void>;

export const fileTransferRoutes: SandboxRoutes = {
  async "GET /files"({ exchange, session }) {
    const path = absolutePath(exchange.query.get("path") ?? "");
    // A browser that opens a signed URL must not render the file.
    const name = encodeURIComponent(posix.basename(path).toWellFormed()).replace(/['()*]/g, "_");
    const headers = {
      "content-type": "application/octet-stream",
      "content-disposition": `attachment; filename*=UTF-8''${name}`,
    };
    await sandboxFiles(session).read(path, (data) => {
      exchange.begin(headers);
      return exchange.write(data);
    });
    exchange.begin(headers);
    exchange.response.end();
  },
  async "POST /files"({ exchange, session }) {
    if (Object.keys(exchange.request.headers).some((name) => name.startsWith("x-metadata-"))) {
      throw unsupported("file metadata", "store it in a separate file");
    }

    const writtenFiles: object[] = [];
    const write: Write = async (filename, content) => {
      const requestedPath = exchange.query.get("path") || filename;
      if (!requestedPath) throw httpError(400, "the file has no path; set the query parameter path");

      const path = absolutePath(requestedPath);
      await sandboxFiles(session).write(path, content);
      writtenFiles.push({ name: posix.basename(path), path, type: "file" });
    };

    const type = exchange.header("content-type") ?? "";
    try {
      await (type.startsWith("multipart/")
        ? writeParts(contentOf(exchange), type, write)
        : write(undefined, contentOf(exchange)));
    } catch (error) {
      throw expectedError(error) ?? httpError(400, `could not read the upload: ${errorMessage(error)}`);
    }

    exchange.send(200, writtenFiles);
  },
};

function contentOf(exchange: Exchange): AsyncIterable<Uint8Array> {
  const encoding = exchange.header("content-encoding") ?? "identity";
  if (encoding === "identity") return exchange.body();
  if (encoding !== "gzip") throw unsupported(`the content encoding ${encoding}`, "use gzip");

  // Truncated data fails after `pipeline` has finished. If the reader has not started yet, that error would end the
  // process.
  const gunzip = createGunzip().on("error", () => {});
  pipeline(exchange.body(), gunzip).catch(() => {}); // the reader receives the error
  return gunzip;
}

/** Writes the files of a form one after the other. */
async function writeParts(body: AsyncIterable<Uint8Array>, type: string, write: Write): Promise<void> {
  const form = new Busboy({
    headers: { "content-type": type },
    preservePath: true,
    isPartAFile: (field) => field === "file",
    limits: { files: maxFilesPerUpload, fields: 0 },
  });
  const failed = Promise.withResolvers<never>();
  let allButLast = Promise.resolve();
  let allWrites = Promise.resolve();
  form.on("filesLimit", () => failed.reject(httpError(400, `an upload can have at most ${maxFilesPerUpload} files`)));
  form.on("file", (_field, content, filename) => {
    content.on("error", failed.reject);
    allButLast = allWrites;
    allWrites = allWrites.then(() => write(filename, content));
    allWrites.catch(failed.reject);
  });
  form.on("error", failed.reject);
  // `pipeline` would wait forever if the form finishes before the body, as it does after a repeated closing boundary.
  async function feed(): Promise<void> {
    for await (const chunk of body) {
      // Small files fit into the parser's buffers, so the parser alone would not slow the client down.
      await allButLast;
      if (!form.write(chunk)) await once(form, "drain");
    }

    form.end();
  }

  try {
    await Promise.race([failed.promise, Promise.all([once(form, "finish"), feed()]).then(() => allWrites)]);
  } finally {
    form.destroy();
  }
}
