import { once } from "node:events";
import { get } from "node:https";
import { expect, onTestFinished, test } from "vitest";
import { systemClock } from "#kube/system.ts";
import { makeCertificate } from "#kube/testing/certificates.ts";
import { memoryLogger } from "#kube/testing/memory-logger.ts";
import { serveServices } from "./service-port.ts";

test("a caller whose key cannot be looked up loses the connection, and the log says why", async () => {
  const logger = memoryLogger();
  const error = new Error("the API server is away");
  const pair = makeCertificate("localhost");
  const address = { host: "127.0.0.1", port: 0, pair, identify: () => Promise.reject(error) };
  const port = await serveServices(address, { clock: systemClock, logger, find: () => expect.unreachable() });
  onTestFinished(() => port.close());
  const asked = get(port.endpoint.url, {
    agent: false,
    ca: pair.cert,
    servername: "localhost",
    cert: pair.cert,
    key: pair.key,
  });
  await expect(once(asked, "response")).rejects.toThrow();
  expect(logger.lines).toContainEqual({ level: "warn", message: "the key of a caller cannot be looked up", error });
});
