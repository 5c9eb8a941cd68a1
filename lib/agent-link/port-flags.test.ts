import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { portSiteFlags } from "./port-flags.ts";

test("port URLs need a domain and a key of 32 bytes", async () => {
  const directory = await mkdtemp(join(tmpdir(), "key-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, "key");
  const siteOf = (domain: string) =>
    portSiteFlags("gateway", { "ports-domain": domain, "ports-key-file": file }).portSite;
  expect(portSiteFlags("gateway", {})).toEqual({});
  await writeFile(file, "short");
  expect(() => siteOf("example.net")).toThrow("has 5 bytes; use at least 32");
  await writeFile(file, Buffer.alloc(32));
  expect(siteOf("example.net:443")?.base.origin).toBe("https://example.net");
  expect(siteOf("example.net:8444")?.base.origin).toBe("https://example.net:8444");
  for (const invalidDomain of ["*.example.net", "https://example.net", "10.0.0.1", "example.net:99999"]) {
    expect(() => siteOf(invalidDomain)).toThrow("is not a domain");
  }
});
