import { archiveFromEnv } from "#archive/from-env.ts";
import type { Archive } from "#archive/port.ts";
import { createClient } from "#clients/client.ts";
import { namespaces } from "#kube/builtin.ts";
import { httpTransport } from "#kube/http-transport.ts";
import { ignoreNotFound } from "#kube/ignore-not-found.ts";
import type { Client } from "#kube/resource.ts";
import { apiAccess } from "#process/api-access.ts";
import { UsageError } from "#process/flags.ts";
import { systemClock as clock, silentLogger as logger, systemRandom as random } from "#system/adapters.ts";
import { timestamp } from "#util/time.ts";

const usageError = (message: string) => new UsageError("restore-archive", message);

/** `kruntimes restore-archive NAMESPACE [UID]` gives a recreated namespace the archived runs of its predecessor. */
export async function main([name, uid, ...rest]: readonly string[]): Promise<void> {
  if (!name || name.startsWith("-") || rest.length > 0) throw usageError("expected the arguments NAMESPACE [UID]");

  const archive = await archiveFromEnv(process.env);
  if (archive === undefined) throw usageError("the archive is not configured; run this command in a controller Pod");

  const transport = httpTransport({ ...apiAccess(process.env), clock, random, logger });
  process.stdout.write(`${await restoreNamespace(createClient(transport), archive, name, uid)}\n`);
  await Promise.all([archive.close(), transport.close()]);
}

/** Without a UID, only lists the candidates, because the name may have belonged to another team. Returns the output. */
export async function restoreNamespace(client: Client, archive: Archive, name: string, uid?: string): Promise<string> {
  const current = (await ignoreNotFound(client.of(namespaces).get({ name })))?.metadata.uid;
  const earlier = (await archive.namespaceUids(name)).filter((each) => each.uid !== current);
  if (uid === undefined) {
    const lines = earlier.map(
      (each) => `${each.uid}  runs: ${each.runs}  last finished: ${timestamp(each.lastFinished)}`,
    );
    return lines.join("\n") || `No earlier namespace named "${name}" has archived runs.`;
  }

  if (current === undefined) throw usageError(`namespace "${name}" does not exist; create it first`);
  if (!earlier.some((each) => each.uid === uid)) {
    throw usageError(`no earlier namespace "${name}" with UID ${uid} has archived runs; omit the UID to list them`);
  }

  await archive.reassign(uid, current);
  return `Restored the archived runs to namespace "${name}".`;
}
