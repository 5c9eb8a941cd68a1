/** A real local Git server, with https, a private CA and a login. git itself serves the repositories. */
import { execFile, spawn } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

export interface GitServer extends AsyncDisposable {
  /** URL of the only repository. */
  readonly url: string;
  /** Directory of that repository. */
  readonly repository: string;
  /** The CA certificate that clients must trust. */
  readonly ca: string;
  /** The commit ids, oldest first. */
  readonly commits: readonly string[];
  /** Passwords that were sent, in order. */
  readonly passwords: string[];
  /** Runs a shell script in a clone, pushes its changes to a branch, and returns the new commit id. */
  push(script: string, branch?: string): Promise<string>;
}

export interface GitServerOptions {
  /** The required username and password. */
  readonly login: { readonly username: string; readonly password: string };
  /** The files of each commit on the main branch, oldest first. */
  readonly commits: readonly Readonly<Record<string, string>>[];
  /** The address that the server listens on and clients connect to. Defaults to 127.0.0.1. */
  readonly host?: string;
  /** The name in the URL and the certificate, for clients that connect through a proxy. */
  readonly hostname?: string;
  /** The message for clients that fail to log in. */
  readonly denialMessage?: string;
}

export async function startGitServer(options: GitServerOptions): Promise<GitServer> {
  const { login, host = "127.0.0.1", denialMessage = "log in first" } = options;
  const base = await mkdtemp(join(tmpdir(), "git-server-"));
  const repository = join(base, "project.git");
  const commits = await makeRepository(join(base, "work"), repository, options.commits);
  const { key, cert } = await makeCertificate(base, options.hostname ? `DNS:${options.hostname}` : `IP:${host}`);
  const wanted = `Basic ${Buffer.from(`${login.username}:${login.password}`).toString("base64")}`;
  const passwords: string[] = [];
  const server = createServer({ key, cert }, (request, response) => {
    const { authorization } = request.headers;
    if (authorization !== undefined) {
      passwords.push(Buffer.from(authorization.replace("Basic ", ""), "base64").toString().replace(/^.*?:/, ""));
    }

    if (authorization === wanted) return serve(base, request, response);

    response.writeHead(401, { "www-authenticate": 'Basic realm="git"', "content-type": "text/plain" });
    response.end(`${denialMessage}\n`);
  });
  await new Promise<void>((done) => server.listen(0, host, done));
  return {
    url: `https://${options.hostname ?? host}:${(server.address() as AddressInfo).port}/project.git`,
    repository,
    ca: cert,
    commits,
    passwords,
    async push(script, branch = "main") {
      const commit = "git add . && git -c user.name=t -c user.email=t@example.com commit --quiet -m change";
      const lines = [script, commit, `git push --quiet ../project.git HEAD:refs/heads/${branch}`, "git rev-parse HEAD"];
      return (await run("sh", ["-ec", lines.join("\n")], { cwd: join(base, "work") })).stdout.trim();
    },
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((done) => server.close(done));
      await rm(base, { recursive: true, force: true });
    },
  };
}

/** Passes a request to `git http-backend` over CGI. */
function serve(base: string, request: IncomingMessage, response: ServerResponse): void {
  const url = new URL(request.url ?? "", "https://server");
  const backend = spawn("git", ["http-backend"], {
    env: {
      PATH: process.env.PATH,
      GIT_PROJECT_ROOT: base,
      GIT_HTTP_EXPORT_ALL: "1",
      REQUEST_METHOD: request.method,
      PATH_INFO: url.pathname,
      QUERY_STRING: url.search.slice(1),
      CONTENT_TYPE: request.headers["content-type"] ?? "",
      HTTP_CONTENT_ENCODING: request.headers["content-encoding"] ?? "",
      GIT_PROTOCOL: String(request.headers["git-protocol"] ?? ""),
      REMOTE_USER: "somebody",
    },
    stdio: ["pipe", "pipe", "ignore"],
  });
  request.pipe(backend.stdin);
  backend.stdin.on("error", () => {}); // the backend may respond without reading the whole request
  const chunks: Buffer[] = [];
  backend.stdout.on("data", (chunk: Buffer) => chunks.push(chunk));
  backend.once("close", () => {
    const backendOutput = Buffer.concat(chunks);
    const end = backendOutput.indexOf("\r\n\r\n");
    const headers = backendOutput.subarray(0, end).toString().split("\r\n");
    let status = 200;
    for (const [name = "", value = ""] of headers.map((line) => line.split(/: (.*)/s))) {
      if (name.toLowerCase() === "status") status = Number.parseInt(value, 10);
      else response.setHeader(name, value);
    }

    response.writeHead(status).end(backendOutput.subarray(end + 4));
  });
}

async function makeRepository(
  work: string,
  bare: string,
  commits: readonly Readonly<Record<string, string>>[],
): Promise<string[]> {
  const identity = ["-c", "user.name=t", "-c", "user.email=t@example.com", "-c", "init.defaultBranch=main"];
  const git = async (...args: string[]) => (await run("git", [...identity, ...args], { cwd: work })).stdout.trim();
  const ids: string[] = [];
  await mkdir(work);
  await git("init", "--quiet");
  for (const files of commits) {
    for (const [name, content] of Object.entries(files)) await writeFile(join(work, name), content, { mode: 0o755 });
    await git("add", ".");
    await git("commit", "--quiet", "-m", "change");
    ids.push(await git("rev-parse", "HEAD"));
  }

  await git("clone", "--quiet", "--bare", work, bare);
  // Allow fetching any commit by id, as the large hosting services do.
  await run("git", ["config", "uploadpack.allowReachableSHA1InWant", "true"], { cwd: bare });
  return ids;
}

async function makeCertificate(base: string, subjectAltName: string): Promise<{ key: string; cert: string }> {
  const key = join(base, "tls.key");
  const cert = join(base, "tls.crt");
  const names = ["-subj", "/CN=git", "-addext", `subjectAltName=${subjectAltName}`];
  await run("openssl", [
    ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"],
    ...[...names, "-keyout", key, "-out", cert],
  ]);
  return { key: await readFile(key, "utf8"), cert: await readFile(cert, "utf8") };
}

/** Adapts the private repository example to this server, as a reader would. */
export function withRepository(example: string, { url, ca }: Pick<GitServer, "url" | "ca">): string {
  return example
    .replace("https://git.example.com/team/project.git", url)
    .replace("  password: ", `  ca.crt: ${JSON.stringify(ca)}\n  password: `);
}

/** The login and the commits that the example expects. */
export const exampleRepository: GitServerOptions = {
  login: { username: "ci", password: "a-token-of-your-git-server" },
  commits: [{ "build.sh": "echo built from a private repository\n" }],
};
