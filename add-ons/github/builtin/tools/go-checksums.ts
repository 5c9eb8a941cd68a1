/**
 * Looks up a module in Go's checksum database, as the `go` command does. The database signs the root of a Merkle tree,
 * so a proxy cannot forge a checksum. See https://go.dev/ref/mod#checksum-database.
 */
import { createPublicKey, hash, verify } from "node:crypto";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { downloadFrom, registryUrl } from "./download.ts";
import { UnavailableError } from "./unavailable-error.ts";

const publicKey = "sum.golang.org+033de0ae+Ac4zctda0e5eza+HJyk9SxEdh+s3Ux18htTTAD8OuAn8";
/** A tile holds up to 256 hashes of one level of the tree, and every eighth level has tiles. */
const tile = { height: 8, width: 256 } as const;

type Read = (path: string) => Promise<Buffer>;

const sha256 = (...parts: Uint8Array[]): Buffer => hash("sha256", Buffer.concat(parts), "buffer");
const parentOf = (left: Buffer, right: Buffer): Buffer => sha256(Buffer.of(1), left, right);

/** Returns the hash of the module's files, such as `h1:BASE64`. */
export async function goChecksum(
  context: BuiltInContext,
  proxy: URL,
  module: string,
  version: string,
): Promise<string> {
  const { name, key, read } = await database(context, proxy);
  const response = (await read(`lookup/${module}@${version}`)).toString();
  const [, id = "", record = "", note = "", size = "", root = "", signatures = ""] =
    /^(\d{1,15})\n((?:.+\n)+)\n(go\.sum database tree\n(\d{1,15})\n(.+)\n)\n((?:.*\n)*)$/.exec(response) ?? [];
  const isSigned = signatures.split("\n").some((line) => {
    // The first four bytes identify the key.
    const signature = Buffer.from(line.split(" ")[2] ?? "", "base64").subarray(4);
    return verify(null, Buffer.from(note), key, signature);
  });
  const prefix = `${module} ${version} `;
  const line = record.split("\n").find((candidate) => candidate.startsWith(prefix));
  if (isSigned && line !== undefined && Number(id) < Number(size)) {
    const computed = await rootWith(read, Number(size), Number(id), sha256(Buffer.of(0), Buffer.from(record)));
    if (computed.toString("base64") === root) return line.slice(prefix.length);
  }

  throw new StepError(
    `${module} ${version} was not installed, because ${name} did not sign its checksum. Check GOPROXY and GOSUMDB.`,
  );
}

async function database(context: BuiltInContext, proxy: URL) {
  const [setting = "", address] = (context.env().GOSUMDB || "sum.golang.org").trim().split(/\s+/);
  const isPublic = /^sum\.golang\.(org|google\.cn)$/.test(setting);
  const [, name, encoded = ""] = /^([^+]+)\+[0-9a-f]{8}\+([\w+/]{44})$/.exec(isPublic ? publicKey : setting) ?? [];
  if (name === undefined)
    throw new UnavailableError("a download cannot be verified, because GOSUMDB is off or has no public key");

  // The first byte identifies the algorithm, which is always Ed25519.
  const x = Buffer.from(encoded, "base64").subarray(1).toString("base64url");
  const key = createPublicKey({ key: { kty: "OKP", crv: "Ed25519", x }, format: "jwk" });
  const proxied = new URL(`sumdb/${name}/`, proxy);
  const direct = registryUrl(address ?? `https://${isPublic ? setting : name}`, "the address in GOSUMDB");
  const base = address
    ? direct
    : await downloadFrom(context, proxied, "supported").then(
        () => proxied,
        () => direct,
      );
  const read: Read = (path) => downloadFrom(context, base, path);
  return { name, key, read };
}

/**
 * Computes the root of the tree from one record and the stored hashes of the rest. A wrong tile only leads to a wrong
 * root.
 */
function rootWith(read: Read, size: number, id: number, leaf: Buffer): Promise<Buffer> {
  const tiles = new Map<string, Promise<Buffer>>();
  async function stored(level: number, index: number): Promise<Buffer> {
    const number = Math.floor(index / tile.width);
    const groups = String(number).padStart(Math.ceil(String(number).length / 3) * 3, "0");
    const path = `tile/${tile.height}/${level}/${groups.replace(/\d{3}(?!$)/g, "x$&/")}`;
    const width = Math.floor(size / tile.width ** level) - number * tile.width;
    // A server can delete a partial tile when the tile is full.
    const content =
      tiles.get(path) ?? (width < tile.width ? read(`${path}.p/${width}`).catch(() => read(path)) : read(path));
    tiles.set(path, content);
    return (await content).subarray((index % tile.width) * 32).subarray(0, 32);
  }

  async function subtree(start: number, count: number): Promise<Buffer> {
    const level = Math.log2(count) / tile.height;
    if (id < start || id >= start + count) {
      if (Number.isInteger(level)) return stored(level, start / count);
    } else if (count === 1) return leaf;

    const left = 2 ** (Math.ceil(Math.log2(count)) - 1);
    return parentOf(await subtree(start, left), await subtree(start + left, count - left));
  }

  return subtree(0, size);
}
