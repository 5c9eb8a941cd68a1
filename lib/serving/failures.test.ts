import Fastify from "fastify";
import { expect, test } from "vitest";
import { TransportError } from "#kube/transport.ts";
import { memoryLogger } from "#system/testing/memory-logger.ts";
import { failureSender } from "./failures.ts";
import { defaultLimits } from "./limits.ts";

test("a lost API request is a 503 for the caller, and only the log names that request", async () => {
  const logger = memoryLogger();
  await using server = Fastify();
  server.setErrorHandler(failureSender("the gateway", defaultLimits, logger));
  server.get("/call", async () => {
    throw new TransportError("GET /api/v1/namespaces/n/pods/p: other side closed");
  });

  const response = await server.inject("/call");

  expect(response.statusCode).toBe(503);
  expect(response.json().message).toBe("the gateway got no response from the API server; try again in a moment");
  expect(JSON.stringify(logger.lines)).toContain("pods/p: other side closed");
});
