import { promisify } from "node:util";
import { brotliCompress, brotliDecompress } from "node:zlib";
import { CompactEncrypt, compactDecrypt } from "jose";

/** The claims that every sealed value has, as in a JWT. */
export interface SealedClaims {
  /** What the value is for, so that one cookie cannot be used in place of another. */
  readonly aud: string;
  /** In seconds since the epoch. */
  readonly exp: number;
}

/** Brotli, because a list of UUIDs ends up a tenth smaller than with the DEFLATE that JWE defines. */
const compressedType = "brotli";

/**
 * Encrypts and authenticates claims as a JWE. Do not compress a secret together with a value that someone else chooses.
 */
export async function seal<T extends SealedClaims>(
  key: Uint8Array,
  claims: T,
  { compress = false }: { readonly compress?: boolean } = {},
): Promise<string> {
  const json = Buffer.from(JSON.stringify(claims));
  return new CompactEncrypt(compress ? await promisify(brotliCompress)(json) : json)
    .setProtectedHeader({ alg: "dir", enc: "A256GCM", ...(compress && { cty: compressedType }) })
    .encrypt(key);
}

/** Returns undefined for a value that was changed, has expired, has another audience or was sealed with another key. */
export async function unseal<T extends SealedClaims>(
  key: Uint8Array,
  sealed: string,
  { aud, now }: { readonly aud: string; readonly now: number },
): Promise<T | undefined> {
  try {
    const { plaintext, protectedHeader } = await compactDecrypt(sealed, key, { keyManagementAlgorithms: ["dir"] });
    const json = protectedHeader.cty === compressedType ? await promisify(brotliDecompress)(plaintext) : plaintext;
    const claims = JSON.parse(new TextDecoder().decode(json)) as T;
    return claims.aud === aud && now < claims.exp * 1000 ? claims : undefined;
  } catch {
    return undefined;
  }
}
