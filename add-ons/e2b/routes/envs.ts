/**
 * The `envs` of a sandbox often contain API keys, so its Run stores them encrypted. The gateway passes them to each
 * process that it starts. A Secret is not an option, because a running Pod cannot mount a new Secret.
 */
import type { KeyObject } from "node:crypto";
import { isReservedVariable, variableName } from "#api/runs/environment.ts";
import { decrypt, encrypt } from "./encryption.ts";
import { httpError } from "./errors.ts";

export type Envs = Readonly<Record<string, string>>;

/** In Base64 and with the metadata, this fits into the 256 KiB of an object's annotations. */
const maxBytes = 128 * 1024;

function problemOf(name: string, value: string): string | undefined {
  if (isReservedVariable(name)) return "is reserved for kruntimes; choose another name";
  if (!variableName.test(name)) return "is not a valid variable name; use letters, digits and underscores";
  return value.includes("\0") ? "contains a NUL character; encode the value, for example in Base64" : undefined;
}

/** Returns undefined if there are no variables. @throws StatusError 400 */
export function encryptEnvs(key: KeyObject, id: string, envs: Envs = {}): string | undefined {
  if (Object.keys(envs).length === 0) return undefined;

  for (const [name, value] of Object.entries(envs)) {
    const problem = problemOf(name, value);
    if (problem !== undefined) throw httpError(400, `envs: ${JSON.stringify(name)} ${problem}`);
  }

  const json = JSON.stringify(envs);
  if (Buffer.byteLength(json) <= maxBytes) return encrypt(key, `envs ${id}`, json);
  throw httpError(400, `envs exceeds the limit of ${maxBytes} bytes; write large values to files`);
}

/** @throws StatusError 400 */
export function decryptEnvs(key: KeyObject, id: string, encrypted: string | undefined): Envs {
  const json = encrypted === undefined ? "{}" : decrypt(key, `envs ${id}`, encrypted);
  if (json !== undefined) return JSON.parse(json);
  throw httpError(
    400,
    `could not decrypt the envs of sandbox ${id}, because the gateway's signing key or the Run has changed; copy the files that you need to a new sandbox`,
  );
}
