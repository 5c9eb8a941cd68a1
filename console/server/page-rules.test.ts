import { expect, test } from "vitest";
import { intentHeader } from "../protocol.ts";
import { requireIntent, requireLocalHost, requireSameOrigin } from "./page-rules.ts";

const host = "localhost:5787";

test("a console without TLS accepts only local host names", () => {
  for (const name of ["localhost", "localhost:5787", "127.0.0.1:1", "[::1]:80"]) requireLocalHost({ host: name });
  for (const name of ["console.test", "localhost.test", "127.0.0.1.test:80", ""]) {
    expect(() => requireLocalHost({ host: name })).toThrow("only accepts requests for localhost");
  }
});

test("requests from other origins are rejected", () => {
  requireSameOrigin({ host, origin: `http://${host}` });
  requireSameOrigin({ host: "console.test:443", origin: "https://console.test" });
  requireSameOrigin({ host, "sec-fetch-site": "same-origin" });
  for (const headers of [{}, { origin: "http://localhost:1" }, { origin: "null" }, { "sec-fetch-site": "same-site" }]) {
    expect(() => requireSameOrigin({ host, ...headers })).toThrow("the request comes from another site");
  }
});

test("mutating requests need a header that forms cannot send", () => {
  const origin = `http://${host}`;
  requireIntent({ host, origin, [intentHeader]: "1" });
  expect(() => requireIntent({ host, origin })).toThrow(`the header ${intentHeader} is missing`);
});
