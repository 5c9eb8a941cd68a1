import { afterEach, beforeEach, expect, test } from "vitest";
import { createClient } from "#clients/client.ts";
import { configMaps } from "#kube/builtin.ts";
import { memoryTransport } from "#kube/in-process-transport.ts";
import type { Client } from "#kube/resource.ts";
import { FakeApi } from "#kube/testing/fake-api.ts";
import { systemClock } from "#system/clock.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { seededRandom } from "#system/testing/seeded-random.ts";
import { parseRequestHeaders, type RequestHeaders, requestHeaderConfig } from "./request-header.ts";
import { watchRequestHeaders } from "./watched-config.ts";

const pem = (text: string) => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`;

/** As the API server writes it. */
const data = {
  "client-ca-file": pem("clients"),
  "requestheader-client-ca-file": pem("front"),
  "requestheader-allowed-names": '["front-proxy-client"]',
  "requestheader-username-headers": '["X-Remote-User"]',
  "requestheader-group-headers": '["X-Remote-Group"]',
  "requestheader-extra-headers-prefix": '["X-Remote-Extra-"]',
};
const metadata = { ...requestHeaderConfig };

let client: Client;
let abortController: AbortController;
let used: RequestHeaders[];
beforeEach(() => {
  client = createClient(memoryTransport(new FakeApi(), systemClock));
  abortController = new AbortController();
  used = [];
});
afterEach(() => abortController.abort());

const watch = () =>
  watchRequestHeaders(
    { client, clock: systemClock, random: seededRandom(1), logger: silentLogger },
    (headers) => used.push(headers),
    abortController.signal,
  );

test("the aggregation layer's configuration is read from its ConfigMap, and reread on each change", async () => {
  await client.of(configMaps).create({ metadata, data });
  expect(await watch()).toEqual({
    ca: pem("front"),
    allowedNames: ["front-proxy-client"],
    username: ["x-remote-user"],
    group: ["x-remote-group"],
    uid: [],
    extraPrefix: ["x-remote-extra-"],
  });
  const change = (next: Record<string, string>) => client.of(configMaps).patch(metadata, { data: next });
  await change({ "requestheader-client-ca-file": pem("front") + pem("next") });
  await expect.poll(() => used.map(({ ca }) => ca)).toEqual([pem("front") + pem("next")]);
  await change({ "requestheader-allowed-names": "[]" });
  await expect.poll(() => used.at(-1)?.allowedNames).toEqual([]);

  // An unrelated or invalid change has no effect.
  await change({ "client-ca-file": pem("other") });
  await change({ "requestheader-client-ca-file": "" });
  await change({ "requestheader-client-ca-file": pem("last") });
  await expect.poll(() => used.at(-1)?.ca).toBe(pem("last"));
  expect(used).toHaveLength(3);
});

test("without the ConfigMap no caller can be trusted, and the service does not start", async () => {
  await expect(watch()).rejects.toThrow("there is no ConfigMap kube-system/extension-apiserver-authentication");
});

const invalidCases: Record<string, { change: Record<string, string>; message: string }> = {
  "no CA": { change: { "requestheader-client-ca-file": "" }, message: "runs without an aggregation layer" },
  "no header for the user": {
    change: { "requestheader-username-headers": "[]" },
    message: "the caller cannot be identified",
  },
  "a list that is invalid": {
    change: { "requestheader-allowed-names": "front" },
    message: "requestheader-allowed-names is not a JSON array",
  },
  "a list of numbers": {
    change: { "requestheader-group-headers": "[1]" },
    message: "requestheader-group-headers is not a JSON array",
  },
};

test.each(Object.entries(invalidCases))(
  "a ConfigMap with %s is rejected, and the error names the key",
  (_, { change, message }) => {
    expect(() => parseRequestHeaders({ metadata: { ...metadata, uid: "uid" }, data: { ...data, ...change } })).toThrow(
      message,
    );
  },
);
