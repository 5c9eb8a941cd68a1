/** The encoded forms in which programs commonly print a secret. */
import { minSecretBytes } from "./masker.ts";

/**
 * The ways in which error messages quote a value: as it is, as JSON, as Python and Node.js print strings, and in a URL.
 */
export function spellingsOf(line: string): string[] {
  const json = JSON.stringify(line).slice(1, -1);
  const printed = json.replaceAll('\\"', '"');
  const inUrl = encodeURIComponent(line.toWellFormed());
  const inStrictUrl = inUrl.replace(/[!'()*]/g, (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`);
  return [line, json, printed, printed.replaceAll("'", "\\'"), inUrl, inStrictUrl];
}

const xmlEntities: Readonly<Record<string, string>> = { "<": "lt", ">": "gt", "&": "amp", '"': "quot", "'": "apos" };

/** A shorter piece of base64 occurs in other output by chance. */
const minBase64Length = 6;

/** Returns the base64 of a value, both alone and as a part of a longer string such as `user:password`. */
export function base64Of(value: Buffer): string[] {
  // The encoding depends on the value's offset modulo 3. Characters at either end also contain bits of the adjacent
  // bytes.
  const forms = [0, 1, 2].flatMap((offset) => {
    const encoded = Buffer.concat([Buffer.alloc(offset), value]).toString("base64");
    const start = Math.ceil((offset * 4) / 3);
    const inner = encoded.slice(start, Math.floor(((offset + value.length) * 4) / 3));
    // The base64 command wraps its output after 76 characters.
    const wrapped = offset === 0 ? (inner.match(/.{1,76}/g) ?? []) : [];
    return [encoded.slice(start), inner, ...wrapped];
  });
  return forms.filter(({ length }) => length >= minBase64Length);
}

/** Returns the values along with the encodings that GitHub's runner also masks. */
export function withEncodings(values: readonly (string | Uint8Array)[]): (string | Uint8Array)[] {
  return values.flatMap((value) => {
    const bytes = Buffer.from(value as string);
    const lines = bytes
      .toString()
      .split(/\r?\n/)
      .filter((line) => Buffer.byteLength(line) >= minSecretBytes);
    const escaped = lines.flatMap((line) => [
      ...spellingsOf(line),
      line.replaceAll('"', '\\"'),
      line.replaceAll("'", "''"),
      line.replace(/[<>&"']/g, (char) => `&${xmlEntities[char]};`),
    ]);
    return [value, ...new Set(escaped), ...base64Of(bytes)];
  });
}
