import { expect, test } from "vitest";
import { parseFlags } from "./flags.ts";

const parse = (...flags: string[]) =>
  parseFlags(["--tls-cert-file=a", "--tls-key-file=b", "--installation=c/d", ...flags]);

test("allowed origins are normalized to the form that browsers send", () => {
  expect(parse().allowedOrigins).toEqual([]);
  expect(parse("--allowed-origins=https://App.example.com:443/,http://localhost:5173").allowedOrigins).toEqual([
    "https://app.example.com",
    "http://localhost:5173",
  ]);
});

test.each(["*", "null", "example.com", "https://*.example.com", "https://example.com/app"])(
  "%s is rejected as an origin",
  (text) => expect(() => parse(`--allowed-origins=${text}`)).toThrow(`"${text}" is not an origin`),
);
