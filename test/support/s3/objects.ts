/** An in-memory bucket that handles the S3 requests that the store makes. */

import { createHash } from "node:crypto";
import type { IncomingHttpHeaders } from "node:http";
import { crc32 } from "node:zlib";

export interface S3Request {
  /** The S3 operation name, such as `PutObject` or `UploadPart`. */
  readonly operation: string;
  readonly key: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface S3Response {
  readonly code: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Buffer;
}

const entities = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };
const escaped = (text: string) =>
  Object.entries(entities).reduce((all, [sign, name]) => all.replaceAll(sign, name), text);
const plain = (text: string) =>
  Object.entries(entities).reduceRight((all, [sign, name]) => all.replaceAll(name, sign), text);
const xml = (name: string, members: object, inner = "") =>
  `<${name}>${Object.entries(members)
    .map(([key, value]) => `<${key}>${escaped(String(value))}</${key}>`)
    .join("")}${inner}</${name}>`;
const hash = (algorithm: string, bytes: Buffer, as: "hex" | "base64") => createHash(algorithm).update(bytes).digest(as);
const etagOf = (bytes: Buffer) => `"${hash("md5", bytes, "hex")}"`;

export const errorResponse = (code: number, name: string, message = name): S3Response => ({
  code,
  body: xml("Error", { Code: name, Message: message }),
});

export function operationOf(method: string, key: string, query: URLSearchParams): string {
  if (query.has("uploads")) return key === "" ? "ListMultipartUploads" : "CreateMultipartUpload";
  if (key === "") return query.has("delete") ? "DeleteObjects" : "ListObjectsV2";

  const byMethod: Record<string, string> = query.has("uploadId")
    ? { PUT: "UploadPart", POST: "CompleteMultipartUpload", DELETE: "AbortMultipartUpload" }
    : { PUT: "PutObject", GET: "GetObject", HEAD: "HeadObject", DELETE: "DeleteObject" };
  return byMethod[method] ?? method;
}

export class S3Objects {
  readonly objects = new Map<string, Buffer>();
  readonly uploads = new Map<string, { readonly key: string; readonly parts: Buffer[] }>();
  /** Some servers ignore `If-None-Match`. */
  obeysConditions = true;
  #ids = 0;

  respond(request: S3Request): S3Response {
    const { operation, key, query, headers, body } = request;
    const isWhole =
      headers["x-amz-content-sha256"] === hash("sha256", body, "hex") ||
      headers["x-amz-checksum-crc32"] ===
        Buffer.from(crc32(body).toString(16).padStart(8, "0"), "hex").toString("base64") ||
      headers["content-md5"] === hash("md5", body, "base64");
    if (!isWhole) return errorResponse(400, "BadDigest");
    if (/Multipart|UploadPart/.test(operation)) return this.#inParts(request);

    switch (operation) {
      case "PutObject":
        if (this.obeysConditions && headers["if-none-match"] === "*" && this.objects.has(key))
          return errorResponse(412, "PreconditionFailed");

        this.objects.set(key, body);
        return { code: 200, headers: { etag: etagOf(body) } };
      case "DeleteObject":
        this.objects.delete(key);
        return { code: 204 };
      case "DeleteObjects": {
        if (headers["content-md5"] !== hash("md5", body, "base64")) return errorResponse(400, "MissingContentMD5");

        const keys = [...body.toString().matchAll(/<Key>(.*?)<\/Key>/g)];
        if (keys.length > 1000) return errorResponse(400, "MalformedXML");

        for (const [, key = ""] of keys) this.objects.delete(plain(key));
        return { code: 200, body: xml("DeleteResult", {}) };
      }
      case "ListObjectsV2":
        return this.#list(query.get("prefix") ?? "", query.get("continuation-token") ?? query.get("start-after") ?? "");
      default:
        return this.#get(request);
    }
  }

  #get({ key, headers }: S3Request): S3Response {
    const object = this.objects.get(key);
    if (object === undefined) return errorResponse(404, "NoSuchKey");

    const etag = etagOf(object);
    if ((headers["if-match"] ?? etag) !== etag) return errorResponse(412, "PreconditionFailed");

    const [, first, last] = /^bytes=(\d+)-(\d+)$/.exec(headers.range ?? "") ?? [];
    if (first === undefined) return { code: 200, headers: { etag }, body: object };
    return { code: 206, headers: { etag }, body: object.subarray(Number(first), Number(last) + 1) };
  }

  #list(prefix: string, after: string): S3Response {
    const all = [...this.objects]
      .filter(([key]) => key.startsWith(prefix) && key > after)
      .sort(([a], [b]) => (a < b ? -1 : 1));
    const page = all.slice(0, 1000);
    const contents = page.map(([key, bytes]) =>
      xml("Contents", { Key: key, Size: bytes.length, ETag: etagOf(bytes), LastModified: new Date().toISOString() }),
    );
    const more = all.length > page.length ? { IsTruncated: true, NextContinuationToken: page.at(-1)?.[0] } : {};
    return { code: 200, body: xml("ListBucketResult", more, contents.join("")) };
  }

  #inParts({ operation, key, query, body }: S3Request): S3Response {
    if (operation === "ListMultipartUploads") {
      const open = [...this.uploads].filter(([, upload]) => upload.key.startsWith(query.get("prefix") ?? ""));
      const listed = open.map(([id, upload]) =>
        xml("Upload", { Key: upload.key, UploadId: id, Initiated: new Date().toISOString() }),
      );
      return { code: 200, body: xml("ListMultipartUploadsResult", {}, listed.join("")) };
    }

    const id = query.get("uploadId") ?? String(++this.#ids);
    if (operation === "CreateMultipartUpload") {
      this.uploads.set(id, { key, parts: [] });
      return { code: 200, body: xml("InitiateMultipartUploadResult", { UploadId: id }) };
    }

    const upload = this.uploads.get(id);
    if (upload === undefined) return errorResponse(404, "NoSuchUpload");
    if (operation === "UploadPart") {
      upload.parts[Number(query.get("partNumber")) - 1] = body;
      return { code: 200, headers: { etag: etagOf(body) } };
    }

    this.uploads.delete(id);
    if (operation === "AbortMultipartUpload") return { code: 204 };

    const object = Buffer.concat(upload.parts);
    this.objects.set(key, object);
    return { code: 200, body: xml("CompleteMultipartUploadResult", { Key: key, ETag: etagOf(object) }) };
  }
}
