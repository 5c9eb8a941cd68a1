import { missingError, otherStoreError } from "#stores/errors.ts";
import { checkSpace } from "#stores/free-space.ts";
import {
  artifactPath,
  cachesPath,
  isRunUid,
  logPath,
  logsPath,
  objectPath,
  parseArtifactPath,
  runPath,
  storeAreas,
  storeAreasPrefix,
} from "#stores/location.ts";
import { measure } from "#stores/measure.ts";
import { canRead } from "#stores/owner.ts";
import {
  type ArtifactLocator,
  ArtifactMissingError,
  addLog,
  type CacheStore,
  type OpenedArtifact,
  type PutOptions,
  type Store,
  type StoredArtifact,
  type StoredRun,
  type StoreOwner,
  StoreRefusedError,
} from "#stores/port.ts";
import { Bucket, type BucketObject } from "./bucket.ts";
import type { ClientOptions } from "./client.ts";
import { markerPath, OwnerMarkers } from "./owner-markers.ts";
import { reportedSpace } from "./space-report.ts";

/** In an encrypted bucket, every marker can have a different ETag. */
const maxKnownMarkers = 1000;

function runOf(path: string): string | undefined {
  const [, runUid = ""] = path.split("/");
  return isRunUid(runUid) ? runUid : undefined;
}

/** A {@link Store} in a bucket, with the paths of the filesystem store as keys. */
export function createS3Store({ owner, ...options }: ClientOptions & { readonly owner: StoreOwner }): Store {
  const bucket = new Bucket(options);
  const locationOf = (path: string) => ({ s3: { bucket: bucket.name, key: bucket.prefix + path } });
  const markers = new OwnerMarkers(bucket, owner);

  async function put(
    runUid: string,
    path: string,
    bytes: AsyncIterable<Uint8Array>,
    limits: PutOptions,
  ): Promise<StoredArtifact> {
    limits.signal?.throwIfAborted();
    const usableBytes = (expectedBytes: number) => reportedSpace(bucket, options.clock, expectedBytes, limits.signal);
    await checkSpace(path, limits, usableBytes, StoreRefusedError);
    await markers.claim(runUid, limits);

    const source = measure(path, bytes, limits);
    await bucket.put(path, source, limits);
    return { location: locationOf(path), ...source.result() };
  }

  async function open(runUid: string, path: string): Promise<OpenedArtifact> {
    if (!(await markers.has(runUid, canRead))) throw missingError(bucket.prefix + path);
    return openObject(path);
  }

  async function openObject(path: string): Promise<OpenedArtifact> {
    const found = await bucket.head(path);
    if (found === undefined) throw missingError(bucket.prefix + path);

    const { sizeBytes, etag } = found;
    const closed = new AbortController();
    return {
      sizeBytes,
      async *read(start = 0, end = sizeBytes) {
        if (start >= Math.min(end, sizeBytes)) return;

        const bytes = await bucket.get(path, start, end, { etag, signal: closed.signal });
        if (bytes === undefined) throw missingError(bucket.prefix + path);

        yield* bytes;
      },
      close: async () => closed.abort(),
    };
  }

  async function openArtifact({ driver, location: { s3 } }: ArtifactLocator): Promise<OpenedArtifact> {
    if (driver !== "S3" || s3 === undefined) throw otherStoreError(`in a store with driver ${driver}`, "S3");
    if (s3.bucket !== bucket.name) throw otherStoreError(`in bucket ${s3.bucket}`, bucket.name);
    if (!s3.key.startsWith(bucket.prefix)) throw otherStoreError(`at ${s3.key}`, `the prefix ${bucket.prefix}`);

    const path = s3.key.slice(bucket.prefix.length);
    return open(parseArtifactPath(path).runUid, path);
  }

  /** Yields the Runs of all owners, each as soon as the listing has passed its keys. */
  async function* allRuns(directory: string) {
    // Only the directory buckets of S3 Express list their keys out of order.
    const isOrdered = !bucket.name.endsWith("--x-s3");
    const found = new Map<
      string,
      { modifiedAt: number; artifacts: string[]; logs?: NonNullable<StoredRun["logs"]>; marker?: BucketObject }
    >();
    for await (const object of bucket.list(directory, isOrdered ? storeAreasPrefix : undefined)) {
      const runUid = runOf(object.path);
      if (runUid === undefined) continue;
      if (isOrdered && !found.has(runUid)) {
        yield* found;
        found.clear();
      }

      const run = found.get(runUid) ?? { modifiedAt: 0, artifacts: [] };
      found.set(runUid, run);
      run.modifiedAt = Math.max(run.modifiedAt, object.modifiedAt);
      if (object.path === markerPath(runUid)) run.marker = object;

      const artifacts = `${runPath(runUid)}/artifacts/`;
      if (object.path.startsWith(artifacts)) run.artifacts.push(object.path.slice(artifacts.length));
      if (object.path.startsWith(`${logsPath(runUid)}/`)) run.logs = addLog(run.logs, object);
    }

    yield* found;
  }

  /** Yields this owner's Runs. */
  async function* runs(onlyRunUid?: string) {
    // All markers of one owner are identical and usually share an ETag, so one read covers them all. A deletion reads
    // its own marker.
    const known = new Map<string, boolean | undefined>();
    const directory = onlyRunUid === undefined ? "runs" : runPath(onlyRunUid);
    for await (const [runUid, { marker, ...run }] of allRuns(directory)) {
      if (marker === undefined) continue;

      const content = marker.etag || runUid;
      if (known.size > maxKnownMarkers) known.clear();

      known.set(content, known.get(content) ?? (await markers.isOwned(runUid)));
      if (known.get(content)) yield { runUid, ...run };
    }
  }

  const pathsBelow = (directory: string) => Array.fromAsync(bucket.list(directory), ({ path }) => path);

  const objectsIn = (directory: string): CacheStore => ({
    async put(name, bytes, limits) {
      const source = measure(name, bytes, limits);
      await bucket.put(objectPath(directory, name), source, limits);
      return source.result();
    },
    open: async (name) => openObject(objectPath(directory, name)),
    list: () =>
      Array.fromAsync(bucket.list(directory), (one) => ({ ...one, name: one.path.slice(directory.length + 1) })),
    delete: async (names) => bucket.delete(names.map((name) => objectPath(directory, name))),
  });

  return {
    driver: "S3",
    owner,
    locate: (target) => ({ driver: "S3", location: locationOf(artifactPath(target)) }),
    put: async (target, bytes, limits) => put(target.runUid, artifactPath(target), bytes, limits),
    open: openArtifact,
    stat: (ref) =>
      openArtifact(ref).then(
        ({ sizeBytes }) => ({ sizeBytes }),
        (error: unknown) => (error instanceof ArtifactMissingError ? undefined : Promise.reject(error)),
      ),
    list: runs,
    async delete(runUid) {
      if (!(await markers.has(runUid))) return;

      for await (const upload of bucket.openUploads(runPath(runUid))) await upload.abort();
      // Remove the marker last, so that after a crash the next sweep still recognizes the owner.
      await bucket.delete((await pathsBelow(runPath(runUid))).filter((path) => path !== markerPath(runUid)));
      await bucket.delete([markerPath(runUid)]);
    },
    async deleteArtifacts(runUid, names) {
      if (await markers.has(runUid)) await bucket.delete(names.map((name) => artifactPath({ runUid, name })));
    },
    async abandonUploads(before) {
      for await (const { path, initiatedAt, abort } of bucket.openUploads("runs")) {
        const runUid = runOf(path);
        if (initiatedAt >= before) continue;

        const isOwnObject = storeAreas.some((area) => path.startsWith(`${cachesPath(owner, area)}/`));
        if (runUid === undefined ? isOwnObject : await markers.isOwned(runUid)) await abort();
      }
    },
    caches: objectsIn(cachesPath(owner)),
    workspaces: objectsIn(cachesPath(owner, "workspaces")),
    installations: objectsIn(cachesPath(owner, "installations")),
    installationHolds: objectsIn(cachesPath(owner, "installation-holds")),
    logs: {
      put: (target, bytes, limits) => put(target.runUid, logPath(target), bytes, limits),
      open: (target) => open(target.runUid, logPath(target)),
      async delete(runUid) {
        if (await markers.has(runUid)) await bucket.delete(await pathsBelow(logsPath(runUid)));
      },
    },
  };
}
