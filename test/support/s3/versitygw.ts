/** A third-party S3 server that uses a temporary directory. */

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { freePort } from "../free-port.ts";

export const bucket = "artifacts";
export const keys = { AWS_ACCESS_KEY_ID: "tester", AWS_SECRET_ACCESS_KEY: "only-for-these-tests" };

/** Returns a reader that always provides these values, like a mounted Secret. */
export const secretOf =
  (values: Readonly<Record<string, string>> = keys) =>
  async () =>
    new Map(Object.entries(values).map(([key, value]) => [key, Buffer.from(value)]));

export const bucketSecret = (namespace: string) => ({
  metadata: { name: "s3", namespace },
  data: Object.fromEntries(Object.entries(keys).map(([key, value]) => [key, btoa(value)])),
});

/** `spec.artifactStore` of a Runtime, with {@link bucketSecret}. */
export const bucketStore = (endpoint: string) => ({
  driver: "S3" as const,
  s3: { bucket, endpoint, prefix: "ci", credentialsSecretName: "s3" },
});

export interface Versitygw extends AsyncDisposable {
  readonly endpoint: string;
  /** The objects of the bucket, as files. */
  readonly folder: string;
}

/** Returns the directory of the program, and builds it from its Go module on first use. */
export async function versitygwDirectory(): Promise<string> {
  const built = await promisify(execFile)(join(import.meta.dirname, "../../cluster/build.sh"), ["versitygw"]);
  return built.stdout.trim();
}

/**
 * Starts the server.
 * @param host an address of this machine
 * @param sidecar stores metadata in files, because ext4 extended attributes are too small for an object with 1,000
 * parts
 * @param parent the directory in which the server's directory is created
 */
export async function startVersitygw(host = "127.0.0.1", sidecar?: string, parent = tmpdir()): Promise<Versitygw> {
  const programs = await versitygwDirectory();
  const root = await mkdtemp(join(parent, "krt-s3-"));
  await mkdir(join(root, bucket));
  const address = `${host}:${await freePort(host)}`;
  const server = spawn(
    `${programs}/versitygw`,
    [
      "--quiet",
      "--keep-alive",
      "--port",
      address,
      "posix",
      ...(sidecar ? ["--object-lock-mode", "local", "--sidecar", sidecar] : []),
      root,
    ],
    {
      env: { ROOT_ACCESS_KEY: keys.AWS_ACCESS_KEY_ID, ROOT_SECRET_KEY: keys.AWS_SECRET_ACCESS_KEY },
      stdio: ["ignore", "ignore", "inherit"],
    },
  );
  const ended = once(server, "exit");
  const endpoint = `http://${address}`;
  while ((await fetch(endpoint, { method: "HEAD" }).catch(() => undefined)) === undefined) {
    if (server.exitCode !== null) throw new Error(`versitygw has ended with ${server.exitCode}`);

    await setTimeout(20);
  }

  return {
    endpoint,
    folder: join(root, bucket),
    async [Symbol.asyncDispose]() {
      server.kill("SIGKILL");
      await ended;
      await rm(root, { recursive: true, force: true });
    },
  };
}
