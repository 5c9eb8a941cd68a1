/** Adapter for the key with which callers authenticate this Pod's agent. */
import { readFile, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Clock, Random } from "#system/ports.ts";
import { type Certificate, loopbackCertificate } from "#tls/certificate.ts";

/**
 * Returns the Pod's key. It is stored in the agent's private directory, which survives a container restart, so the
 * certificate in the status of its Runs stays valid.
 */
export async function podKey(clock: Clock, random: Random): Promise<Certificate> {
  const file = join(tmpdir(), "kruntimes-agent-key.json");
  try {
    return JSON.parse(await readFile(file, "utf8")) as Certificate;
  } catch {
    const certificate = loopbackCertificate(clock.now(), random, "agent");
    // If this write fails, the next agent publishes a new key.
    await writeFile(file, JSON.stringify(certificate), { mode: 0o600 }).catch(() => {});
    return certificate;
  }
}
