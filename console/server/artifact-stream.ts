/** Streams an artifact, for as long as the caller has the permissions to read it. */
import { PassThrough, type Readable } from "node:stream";
import { artifactsGroup, artifactsSubresource } from "#api/artifacts/download-api.ts";
import { runs, workflowRuns } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { failure, StatusError } from "#kube/transport.ts";
import { drained } from "#process/drained.ts";
import {
  type ArtifactEntry,
  addressOf,
  artifactsOfRun,
  artifactsOfWorkflowRun,
  fullName,
} from "#sdk/artifacts/artifact-refs.ts";
import { ArtifactNotReadableError, createArtifacts } from "#sdk/artifacts/artifacts.ts";
import type { DownloadFiles, PartialFile } from "#sdk/artifacts/download.ts";
import type { Cancel, Clock, Random } from "#system/ports.ts";
import { type Caller, whenAccessEnds } from "./authentication.ts";
import { notLoggedIn } from "./login.ts";
import { type ResourceAttributes, reviewPeriodically } from "./permissions.ts";
import type { UserLimits } from "./user-limits.ts";

export interface ArtifactPath {
  readonly resource: string;
  readonly namespace: string;
  readonly name: string;
  readonly "*": string;
}

export interface ArtifactDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly limits: UserLimits;
}

/** Resolves when the first bytes have arrived. Destroying the stream ends the download. */
export async function streamArtifact(
  caller: Caller,
  entry: ArtifactEntry,
  { clock, random }: ArtifactDeps,
): Promise<Readable> {
  const { client } = caller;
  const body = new PassThrough();
  // An error before the download starts is reported in the response. After that, the connection is simply closed.
  body.on("error", () => {});
  const first = Promise.withResolvers<void>();
  const fail = (error: Error) => {
    first.reject(error instanceof ArtifactNotReadableError ? notFound(error.message) : error);
    body.destroy(error);
  };

  const abortController = new AbortController();
  const cancelChecks = whileAuthorized(caller, permissionsInUse(entry), clock, fail);
  body.once("close", () => {
    cancelChecks();
    abortController.abort();
  });
  const artifacts = createArtifacts({
    client,
    files: oneStream(body, first.resolve),
    clock,
    random,
    onAwaitingAgent() {},
  });
  artifacts.download(entry, entry.name, { signal: abortController.signal }).then(first.resolve, fail);
  await first.promise;
  return body;
}

/** Makes browsers save a response as a file, even if the user opens its URL. */
export const attachment = (fileName: string): string => `attachment; filename*=UTF-8''${encodeURIComponent(fileName)}`;

function permissionsInUse(entry: ArtifactEntry): ResourceAttributes[] {
  const { resource, namespace, name } = addressOf(entry);
  const read = { verb: "get", group: runs.group, resource, namespace, name };
  return [read, { ...read, group: artifactsGroup, subresource: artifactsSubresource }];
}

/** Calls `end` when the caller loses a permission or the login expires. */
export function whileAuthorized(
  caller: Caller,
  permissions: readonly ResourceAttributes[],
  clock: Clock,
  end: (error: Error) => void,
): Cancel {
  const cancelReview = reviewPeriodically({ client: caller.client, clock }, permissions, end);
  const cancelExpiry = whenAccessEnds(caller, caller.login.expiresAt, clock, () => end(notLoggedIn()));
  return () => {
    cancelReview();
    cancelExpiry();
  };
}

export async function findEntry(
  client: Client,
  { resource, namespace, name, "*": path }: ArtifactPath,
): Promise<ArtifactEntry> {
  const where = { namespace, name };
  const entries =
    resource === "runs"
      ? artifactsOfRun(await client.of(runs).get(where))
      : resource === "workflowruns"
        ? artifactsOfWorkflowRun(await client.of(workflowRuns).get(where))
        : [];
  const found = entries.find((entry) => fullName(entry) === path);
  if (found === undefined) throw notFound(`${name} has no artifact ${path}`);
  return found;
}

export const notFound = (message: string): StatusError => new StatusError(failure(404, "NotFound", message));

/**
 * A "file" that streams to the client. The last chunk is held back until the digest is verified, so browsers report a
 * corrupt artifact as a failed download.
 */
function oneStream(body: PassThrough, onStart: () => void): DownloadFiles {
  let pendingChunk: Uint8Array | undefined;
  const send = async (bytes: Uint8Array | undefined) => {
    if (bytes !== undefined && !body.write(bytes)) await drained(body);
  };

  const file: PartialFile = {
    size: async () => 0,
    async *read() {},
    async write(bytes) {
      onStart();
      await send(pendingChunk);
      pendingChunk = Uint8Array.from(bytes);
    },
    truncate: async () => {},
    async finish() {
      await send(pendingChunk);
      body.end();
    },
    discard: async () => {},
    close: async () => {},
  };
  return { exists: async () => false, openPartial: async () => file };
}
