/** Adapter that implements {@link GitFetcher} with the `git` program. */
import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getCACertificates } from "node:tls";
import { isCommitId } from "#api/sources/git.ts";
import { isFilesError } from "#files/port.ts";
import type { SystemFiles } from "#files/system-files.ts";
import { ProxyError } from "#kube/outbound-proxy.ts";
import { secretsOf } from "#runtime/source/credentials.ts";
import { watchSize } from "#runtime/source/directory-size.ts";
import {
  type GitEnvironment,
  gitCommands,
  gitEnvironment,
  gitOptions,
  secretFiles,
  TreeSize,
} from "#runtime/source/git-command.ts";
import { checkGitRef, type GitUrl, parseGitUrl } from "#runtime/source/git-url.ts";
import { installCheckout } from "#runtime/source/install-checkout.ts";
import { type GitFetcher, type GitRequest, type GitResult, SourceFailedError } from "#runtime/source/port.ts";
import { candidatesOf, isUnambiguous, resolveRef } from "#runtime/source/resolve-ref.ts";
import { type GitExit, runGit } from "#runtime/source/run-git.ts";
import type { Clock } from "#system/ports.ts";

export interface SystemGitOptions {
  readonly clock: Clock;
  /** The file system that receives finished checkouts. */
  readonly files: Pick<SystemFiles, "hold">;
  /**
   * Git's working directory, which programs in Runs cannot access. It needs space for twice `maxBytes`. Default: the
   * temporary directory.
   */
  readonly privateRoot?: string;
  /** The agent's environment. Only a few variables are passed to git. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Limit on the bytes fetched and on the bytes checked out. Defaults to 100 MiB each. */
  readonly maxBytes?: number;
  /** Defaults to 2 minutes. A source that takes longer is unsuitable for a short execution. */
  readonly fetchTimeoutMs?: number;
  /** Default 1 minute. */
  readonly checkoutTimeoutMs?: number;
  /** Accept `file://` URLs; only for tests. */
  readonly allowFileUrls?: boolean;
}

const defaults = {
  maxBytes: 100 * 1024 * 1024,
  fetchTimeoutMs: 120_000,
  checkoutTimeoutMs: 60_000,
  allowFileUrls: false,
};
const sha256IdLength = 64;
const maxFiles = 100_000;
const maxListingBytes = 1024 * 1024;

/**
 * Creates a fetcher that runs git only in a private directory. Programs in Runs cannot write to git's configuration,
 * hooks, attributes or objects, which would let them run commands as the agent. Only the finished checkout is copied to
 * the destination.
 */
export function createSystemGit(options: SystemGitOptions): GitFetcher {
  const settings = { ...defaults, privateRoot: tmpdir(), ...options };
  return {
    fetch: (request, signal) => withHome(settings.privateRoot, (home) => fetchInto(settings, request, home, signal)),
  };
}

type Settings = SystemGitOptions & typeof defaults;

/** Prefix of the names of private directories. */
const homePrefix = "kruntimes-git-";

/**
 * Removes clones left by an agent that exited during a fetch. Call this only for a private root that no other agent
 * uses.
 */
export async function removeLeftClones(privateRoot = tmpdir()): Promise<void> {
  for (const name of await readdir(privateRoot)) {
    if (name.startsWith(homePrefix)) await rm(join(privateRoot, name), { recursive: true, force: true });
  }
}

async function fetchInto(
  settings: Settings,
  request: GitRequest,
  home: string,
  signal?: AbortSignal,
): Promise<GitResult> {
  const url = parseGitUrl(request.url, settings.allowFileUrls);
  const ref = request.ref ?? "HEAD";
  checkGitRef(ref);
  if (isCommitId(ref) && ref.length === sha256IdLength) throw unsupportedHash();

  await mapInstallErrors(async () => {
    if ((await settings.files.hold(request.directory, (held) => readdir(held))).length === 0) return;
    throw new SourceFailedError(`${request.directory} is not empty, so the repository cannot be checked out there`);
  });
  const checkout = join(home, "checkout");
  await mkdir(checkout);
  const environment = await access(request, url, home, settings);
  const env = variablesOf(settings, environment);
  const tooLarge = new AbortController();
  const combinedSignal = AbortSignal.any([tooLarge.signal, ...(signal ? [signal] : [])]);
  const git = async (args: readonly string[], timeoutMs: number, onOutput?: (chunk: Uint8Array) => void) =>
    await runGit({
      args: [...gitOptions(environment), ...args],
      cwd: checkout,
      env,
      maxFileBytes: settings.maxBytes,
      timeoutMs,
      clock: settings.clock,
      signal: combinedSignal,
      secrets: secretsOf(request.credentials),
      ...(onOutput && { onOutput }),
    });

  const { fetchTimeoutMs, checkoutTimeoutMs, maxBytes } = settings;
  await requireSuccess("prepare the directory", git(gitCommands.init, checkoutTimeoutMs));
  await requireSuccess("prepare the directory", git(gitCommands.remote(request.url), checkoutTimeoutMs));

  const advice = fetchAdvice(request, maxBytes);
  const fetchDeadline = settings.clock.now() + fetchTimeoutMs;
  async function fullName(): Promise<string> {
    if (isUnambiguous(ref)) return ref;

    const listing: Uint8Array[] = [];
    let listedBytes = 0;
    function collect(chunk: Uint8Array): void {
      listedBytes += chunk.length;
      if (listedBytes <= maxListingBytes) listing.push(chunk);
      else
        tooLarge.abort(
          new SourceFailedError(`too many refs of the repository end with "${ref}"; set commitSHA to a commit ID`),
        );
    }

    const command = gitCommands.listRefs(ref, candidatesOf(ref));
    await requireSuccess(`fetch ${ref}`, git(command, fetchTimeoutMs, collect), advice);
    const resolved = resolveRef(ref, Buffer.concat(listing).toString());
    if (resolved !== undefined) return resolved;
    throw new SourceFailedError(
      `could not fetch ${ref}: the repository has no branch or tag "${ref}"${shortIdAdvice(ref)}`,
    );
  }

  const fetchCommand = gitCommands.fetch(await fullName());

  const stopWatching = watchSize(settings.clock, checkout, maxBytes, () => tooLarge.abort(oversize(maxBytes)));
  try {
    await requireSuccess(`fetch ${ref}`, git(fetchCommand, Math.max(0, fetchDeadline - settings.clock.now())), advice);
  } finally {
    stopWatching();
  }

  const tree = new TreeSize();
  await requireSuccess(
    "read the commit",
    git(gitCommands.sizes, checkoutTimeoutMs, (chunk) => tree.push(chunk)),
  );
  if (tree.bytes > maxBytes) throw oversize(maxBytes);
  if (tree.files > maxFiles)
    throw new SourceFailedError(`the repository has ${tree.files} files, more than ${maxFiles}`);

  await requireSuccess(`check out ${ref}`, git(gitCommands.checkout, checkoutTimeoutMs));

  const id: Uint8Array[] = [];
  await requireSuccess(
    "read the commit",
    git(gitCommands.commit, checkoutTimeoutMs, (chunk) => id.push(chunk)),
  );
  await mapInstallErrors(() =>
    settings.files.hold(request.directory, (held) => installCheckout(checkout, held, combinedSignal)),
  );
  return { commit: Buffer.concat(id).toString().trim() };
}

/** Reports a failure at the destination as a source failure. */
async function mapInstallErrors(work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!isFilesError(error)) throw error;
    throw new SourceFailedError(`could not move the checkout to its destination: ${error.message}`, { cause: error });
  }
}

/** Writes git's credentials to a directory that only the agent can enter. */
async function access(request: GitRequest, url: GitUrl, home: string, settings: Settings): Promise<GitEnvironment> {
  const { credentials } = request;
  for (const [name, content] of Object.entries(secretFiles(credentials))) {
    await writeFile(join(home, name), content, { mode: 0o600 }); // ssh insists on a key that only its user can read
  }

  // Git has no setting that adds a CA to the public ones.
  const agentCaFile = settings.environment.NODE_EXTRA_CA_CERTS && join(home, "agent-ca.crt");
  if (agentCaFile) await writeFile(agentCaFile, getCACertificates().join("\n"));

  return { home, url, ...(credentials && { credentials }), ...(agentCaFile && { agentCaFile }) };
}

function variablesOf(settings: Settings, environment: GitEnvironment): Record<string, string> {
  try {
    return gitEnvironment(settings.environment, environment);
  } catch (error) {
    throw error instanceof ProxyError ? new SourceFailedError(`the agent's ${error.message}`) : error;
  }
}

async function requireSuccess(description: string, running: Promise<GitExit>, advice = ""): Promise<void> {
  const { ok, timedOut, stderr } = await running.catch((error: unknown) => {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") {
      throw new SourceFailedError("git cannot be started: /bin/sh or the directory is missing", { cause: error });
    }

    throw error;
  });
  if (ok) return;
  if (/mismatched algorithms|does not support algorithm 'sha1'/.test(stderr)) throw unsupportedHash();

  const why = timedOut ? "git timed out" : printable(stderr) || "git failed without a message";
  throw new SourceFailedError(`could not ${description}: ${why}${advice}`);
}

const shortIdAdvice = (ref: string): string =>
  /^[0-9a-f]{4,39}$/i.test(ref) ? "; a commit must be specified by its full SHA" : "";

function fetchAdvice({ credentials }: GitRequest, maxBytes: number): string {
  const hints = [
    ...(credentials === undefined ? ["a private repository needs source.credentialsSecretName"] : []),
    `at most ${maxBytes} bytes can be fetched`,
  ];
  return ` (${hints.join("; ")})`;
}

function unsupportedHash(): SourceFailedError {
  return new SourceFailedError(
    "the repository uses SHA-256 commit IDs, but a Git source supports only SHA-1; upload the files from a folder instead, or run `git clone` in a script",
  );
}

function oversize(maxBytes: number): SourceFailedError {
  return new SourceFailedError(
    `the repository is larger than ${maxBytes} bytes; use a smaller repository, or pass the files as an artifact`,
  );
}

function printable(text: string): string {
  return text
    .replace(/\s+/g, " ")
    .replace(/\p{Cc}/gu, "\uFFFD")
    .trim();
}

/** Provides a home directory for the duration of one fetch. Only the current user can access it. */
async function withHome<T>(root: string, use: (home: string) => Promise<T>): Promise<T> {
  const home = await mkdtemp(join(root, homePrefix));
  try {
    return await use(home);
  } finally {
    await rm(home, { recursive: true, force: true });
  }
}
