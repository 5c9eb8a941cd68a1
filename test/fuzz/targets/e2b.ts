import assert from "node:assert/strict";
import { createSecretKey } from "node:crypto";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import fc from "fast-check";
import { interpreterPort } from "#add-ons/e2b/routes/router.ts";
import type { E2bServerOptions } from "#add-ons/e2b/routes/server.ts";
import { issueToken } from "#add-ons/e2b/routes/tokens.ts";
import { encodeE2bKey } from "#api/gateway/e2b.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { mutatedBytes } from "../mutate.ts";
import { jsonText, mutatedJson } from "../mutate-json.ts";
import { defineTarget } from "../target.ts";
import { namespace, sandboxId, signingKey, startE2b, token } from "./e2b-fixture.ts";
import { mostly, oneOf } from "./gateway.ts";

const envd = { "e2b-sandbox-id": sandboxId };
const streaming = { ...envd, "content-type": "application/connect+json" };
const form = { ...envd, "content-type": "multipart/form-data; boundary=b" };
const interpreter = { ...envd, "e2b-sandbox-port": `${interpreterPort}` };
const envs = { A: "1" };
const pty = { size: { cols: 80, rows: 24 } };

/**
 * A body that is a string is sent as it is. Requests that wait for a controller or for a file to change are left out.
 */
const examples: readonly [route: string, headers: Record<string, string>, body?: unknown][] = [
  [
    "POST sandboxes",
    {},
    { templateID: "base", timeout: 60, metadata: envs, envVars: envs, autoPause: true, network: {} },
  ],
  ["GET v2/sandboxes?metadata=a%3Db&state=running,paused&limit=1", {}],
  ["GET v2/sandboxes?nextToken=MTph", {}],
  [`GET sandboxes/${sandboxId}`, {}],
  [`DELETE sandboxes/${sandboxId}`, {}],
  ["GET files?path=file&username=user", envd],
  ["GET files?path=file&signature=v1_a&signature_expiration=1", envd],
  ["POST files?path=new", { ...envd, "content-encoding": "gzip" }, "text"],
  ["POST files", form, '--b\r\ncontent-disposition: form-data; name="file"; filename="a"\r\n\r\ntext\r\n--b--\r\n'],
  ["POST files", form, "x\r\n--b--\r\nx\r\n--b--\r\n"],
  ["POST filesystem.Filesystem/Stat", envd, { path: "file" }],
  ["POST filesystem.Filesystem/ListDir", envd, { path: "~", depth: 2 }],
  ["POST filesystem.Filesystem/MakeDir", envd, { path: "a/b" }],
  ["POST filesystem.Filesystem/Move", envd, { source: "file", destination: "a/b" }],
  ["POST filesystem.Filesystem/Remove", envd, { path: "file" }],
  ["POST filesystem.Filesystem/GetWatcherEvents", envd, { watcherId: btoa('{"id":"a"}') }],
  ["POST process.Process/Start", streaming, { process: { cmd: "sh", args: ["-c", "true"], envs, cwd: "~" }, pty }],
  ["POST process.Process/StreamInput", streaming, { start: { process: { pid: 1 } } }],
  ["POST process.Process/Update", envd, { process: { pid: 1 }, pty }],
  ["POST execute", interpreter, { code: "1", language: "python", context_id: "python", env_vars: envs }],
  ["POST contexts", interpreter, { language: "js", cwd: "~" }],
  ["DELETE contexts/python", interpreter],
];

function bodies(example: unknown, isStream: boolean): fc.Arbitrary<Buffer | undefined> {
  if (example === undefined) return fc.constant(undefined);
  if (typeof example === "string")
    return fc.oneof(fc.constant(Buffer.from(example)), mutatedBytes([Buffer.from(example)]));

  const encode = (value: unknown) => {
    const json = Buffer.from(jsonText(value));
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(json.length, 1);
    return isStream ? Buffer.concat([prefix, json]) : json;
  };

  return mostly<Buffer>(mutatedJson([example]).map(encode), mutatedBytes([encode(example)]));
}

const inputs = fc.constantFrom(...examples).chain(([route, headers, body]) => {
  const [method = "", path = ""] = route.split(" ");
  return fc.record({
    method: fc.constant(method),
    // The HTTP parser resets the connection of a much longer request.
    path: oneOf(path).map((mutated) => mutated.slice(0, 16_000)),
    headers: fc.constant(headers),
    isAuthentic: mostly(fc.constant(true), fc.constant(false)),
    body: bodies(body, headers === streaming),
  });
});

const subject = Buffer.from(JSON.stringify({ username: "ann", groups: [] })).toString("base64url");
const credentials = (isAuthentic: boolean) => ({
  "x-api-key": encodeE2bKey({ namespace, token: isAuthentic ? token : "wrong" }),
  "x-access-token": issueToken(createSecretKey(signingKey), "access", isAuthentic ? sandboxId : "other", subject),
});

export const e2bRequests = (change: Partial<E2bServerOptions> = {}) =>
  defineTarget({
    name: "e2b-requests",
    holds: "any request to the E2B API is handled without an internal error, and is served only with valid credentials",
    outcomes: ["served", "rejected", "unauthenticated"],
    sliceRuns: 100,
    inputs,
    async check({ method, path, headers, isAuthentic, body }) {
      await using cleanup = new AsyncDisposableStack();
      const bugs: unknown[] = [];
      const port = await startE2b(cleanup, {
        logger: { ...silentLogger, error: (_, fields) => void bugs.push(fields) },
        ...change,
      });
      // Otherwise the server closes the connection after an early rejection, while the body is still being sent.
      const all = { ...headers, ...credentials(isAuthentic), connection: "keep-alive" };
      const outgoing = request({ host: "127.0.0.1", port, agent: false, method, path: `/${path}`, headers: all });
      cleanup.defer(() => void outgoing.on("error", () => {}).destroy());
      const [response] = (await once(outgoing.end(body), "response")) as [IncomingMessage];
      const responseBody = await text(response);
      assert.deepEqual(bugs, []);
      // A stream reports its error in its last message.
      if (Number(response.statusCode) < 300 && !responseBody.includes('{"error":{')) {
        assert(isAuthentic, "only valid credentials are served");
        return "served";
      }

      assert.notEqual(responseBody, "", "a rejection gives a reason");
      return isAuthentic ? "rejected" : "unauthenticated";
    },
  });
