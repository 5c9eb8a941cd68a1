import { expect, test } from "vitest";
import type { FoundEntry, Trees } from "#files/trees.ts";
import { rejectingSecrets, SecretFoundError } from "./secret-scan.ts";

async function scan(env: Record<string, string>, text: string, readBytes = 1024, more: Partial<FoundEntry> = {}) {
  const content = Buffer.from(text);
  const trees: Trees = {
    write: () => Promise.reject(new Error("not needed")),
    async *read() {
      const read = async (buffer: Buffer, position: number) => content.copy(buffer, 0, position);
      yield { path: "file", kind: "File", mode: 0, modifiedAtNs: 0n, sizeBytes: content.length, read, ...more };
    },
  };
  const variables = { env: { ...env, PLAIN: "a-literal-value" }, secrets: Object.values(env) };
  for await (const { read } of rejectingSecrets(trees, variables).read("/")) {
    for (let at = 0; at < content.length; at += readBytes) await read?.(Buffer.alloc(readBytes), at);
  }
}

const token = "ghp_8f3kQz71LmNp";
const pem = "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIB\n-----END PRIVATE KEY-----";

test.each<[string, Record<string, string>, string]>([
  ["a token", { A: token }, `x = "${token}"`],
  ["a token in a Basic header", { A: token }, btoa(`user:${token}`)],
  ["the password of a URL, at another address", { A: "https://ci:correct-horse@index/simple" }, "ci:correct-horse@cdn"],
  ["the decoded password of a URL", { A: "https://ci:correct%2Fhorse@index" }, "correct/horse"],
  ["a token that is the user of a URL", { A: `https://${token}@git/repo` }, token],
  [
    "the short password of a URL, at its host",
    { A: "https://ci:pw@index.example/simple" },
    "ci:pw@index.example/a.whl",
  ],
  ["a short password in a URL", { PASSWORD: "hunter2" }, "https://ci:hunter2@index"],
  ["a private key", { A: pem }, pem],
])("finds %s", async (_, env, text) => {
  await expect(scan(env, text)).rejects.toThrow(SecretFoundError);
});

test.each<[string, Record<string, string>, string]>([
  ["a port", { PORT: "5432" }, "localhost:5432"],
  ["a user name", { PGUSER: "postgres" }, "postgresql://postgres:postgres@localhost"],
  ["a word", { STAGE: "production", USER: "__token__" }, "in production, use __token__"],
  ["a region", { REGION: "us-east-1" }, '"us-east-1"'],
  ["the first line of a private key", { A: pem }, "-----BEGIN PRIVATE KEY-----"],
  ["a value that is not from a Secret", { A: token }, "a-literal-value"],
  ["an empty Secret", { A: "" }, "text"],
])("accepts %s", async (_, env, text) => {
  await expect(scan(env, text)).resolves.toBeUndefined();
});

test("finds a value at every offset, also across reads", async () => {
  for (let offset = 0; offset < 40; offset++) {
    for (const readBytes of [5, 32, 100]) {
      await expect(scan({ A: token }, " ".repeat(offset) + token, readBytes)).rejects.toThrow(SecretFoundError);
    }
  }
});

test("finds a value in a file's name, and does not repeat it", async () => {
  const error = await scan({ A: token }, "", 1, { path: `cache/${token}` }).catch(String);
  expect(error).toContain("the value of A");
  expect(error).not.toContain(token);
});
