import { randomUUID } from "node:crypto";
import { lstatSync, mkdirSync, readlinkSync, renameSync, symlinkSync } from "node:fs";
import { basename } from "node:path";
import { tryOrUndefined, unlessErrno } from "#util/fallback.ts";
import { hash8 } from "#util/hash.ts";
import type { Links } from "./short-tmp.ts";

/**
 * The local cluster deletes a Pod's links when the Pod ends.
 *
 * @param clusterPrefix is the same for all Pods of the cluster
 */
export const systemLinks = (podPrefix: string, clusterPrefix: string): Links => ({
  create(target) {
    const link = `${podPrefix}${randomUUID().slice(0, 8)}`;
    symlinkSync(target, link);
    return link;
  },
  read: (link) => readlinkSync(link),
  forWorkspace(target, namespace) {
    const directory = clusterPrefix + hash8(namespace);
    unlessErrno(["EEXIST"], () => mkdirSync(directory, { mode: 0o700 }));
    // The name is predictable, so another user could have created it.
    const found = lstatSync(directory);
    if (!found.isDirectory() || found.uid !== process.geteuid?.()) throw new Error(`${directory} is not private`);

    const link = `${directory}/${basename(target)}`;
    if (tryOrUndefined(() => readlinkSync(link)) === target) return link;

    const replacement = `${directory}/${randomUUID()}`;
    symlinkSync(target, replacement);
    renameSync(replacement, link);
    return link;
  },
});
