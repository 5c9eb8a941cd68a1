import { outboundProxy } from "#kube/outbound-proxy.ts";
import type { GitUrl } from "#runtime/source/git-url.ts";
import type { GitCredentials } from "#runtime/source/port.ts";

/** Describes how git is invoked. System and user configuration is ignored, and prompts are disabled. */

/**
 * The agent's environment variables that are passed to git, for finding programs, proxies and certificate authorities.
 */
const inheritedVariables = [
  "PATH",
  "all_proxy",
  "ALL_PROXY",
  "no_proxy",
  "NO_PROXY",
  "SSL_CERT_FILE",
  "SSL_CERT_DIR",
  "GIT_SSL_CAINFO",
];

export interface GitEnvironment {
  /** A private directory that contains only the {@link secretFiles} of these credentials. */
  readonly home: string;
  readonly url: GitUrl;
  readonly credentials?: GitCredentials;
  /** A file with all CAs that the agent trusts, if they include a private CA. */
  readonly agentCaFile?: string;
}

/** Files in the private directory. */
const files = { username: "username", password: "password", ca: "ca.crt", key: "key", knownHosts: "known_hosts" };

/** The files to write to the private directory, by name. Their contents never appear in an argument or a variable. */
export function secretFiles(credentials: GitCredentials | undefined): Readonly<Record<string, string | Uint8Array>> {
  if (credentials === undefined) return {};
  if (credentials.transport === "ssh") {
    return { [files.key]: credentials.key, [files.knownHosts]: credentials.knownHosts };
  }

  const { login, ca } = credentials;
  return {
    ...(login && { [files.username]: `${login.username}\n`, [files.password]: `${login.password}\n` }),
    ...(ca && { [files.ca]: ca }),
  };
}

/**
 * The environment of every git process. There is no askpass program and no terminal, so a missing credential fails
 * immediately.
 */
export function gitEnvironment(
  agent: Readonly<Record<string, string | undefined>>,
  { home, url, credentials, agentCaFile }: GitEnvironment,
): Record<string, string> {
  const env: Record<string, string> = {};
  for (const name of inheritedVariables) {
    const value = agent[name];
    if (value !== undefined) env[name] = value;
  }

  const proxy = url.transport === "https" ? outboundProxy(`https://${url.host}`, agent) : undefined;
  return {
    ...(agentCaFile && { GIT_SSL_CAINFO: agentCaFile, GIT_PROXY_SSL_CAINFO: agentCaFile }),
    ...env,
    ...(proxy && { https_proxy: curlProxy(proxy) }),
    HOME: home,
    XDG_CONFIG_HOME: home,
    LC_ALL: "C",
    GIT_CONFIG_NOSYSTEM: "1",
    GIT_CONFIG_GLOBAL: "/dev/null",
    GIT_TERMINAL_PROMPT: "0",
    GIT_ALLOW_PROTOCOL: url.transport,
    GIT_LFS_SKIP_SMUDGE: "1",
    GIT_SSH_COMMAND: sshCommand(home, credentials),
    // This cannot be a git setting, because the agent's environment variable would override it.
    ...(credentials?.transport === "https" && credentials.ca && { GIT_SSL_CAINFO: `${home}/${files.ca}` }),
  };
}

/** A URL omits port 80, but the default port of a proxy in curl is 1080. */
const curlProxy = ({ href, protocol, port }: URL): string =>
  protocol === "http:" && port === "" ? href.replace(/\/$/, ":80") : href;

/** Options of every git command. */
export function gitOptions({ url, credentials }: GitEnvironment): string[] {
  const settings = [
    "core.hooksPath=/dev/null",
    "core.fsmonitor=false",
    "credential.helper=",
    "submodule.recurse=false",
    "fetch.recurseSubmodules=false",
    "fetch.unpackLimit=1", // keep a single pack file, so that its size can be limited
    "gc.auto=0",
    "maintenance.auto=false",
    "advice.detachedHead=false",
  ];
  if (url.transport === "https" && credentials?.transport === "https") {
    // Scope the credentials to this host, so that a redirect to another host does not receive them.
    if (credentials.login) settings.push(`credential.https://${url.host}.helper=${credentialHelper}`);
  }

  return settings.flatMap((setting) => ["-c", setting]);
}

/**
 * Reads the credentials from the private directory when git asks, so that they never appear in an argument or a
 * variable. It uses only shell builtins, because the image has few programs.
 */
const credentialHelper =
  '!f() { test "$1" = get || exit 0; ' +
  `IFS= read -r u < "$HOME/${files.username}"; IFS= read -r p < "$HOME/${files.password}"; ` +
  `printf 'username=%s\\npassword=%s\\n' "$u" "$p"; }; f`;

function sshCommand(home: string, credentials: GitCredentials | undefined): string {
  const common = "ssh -F /dev/null -o BatchMode=yes -o StrictHostKeyChecking=yes -o GlobalKnownHostsFile=/dev/null";
  if (credentials?.transport !== "ssh") return `${common} -o UserKnownHostsFile=/dev/null`;
  return `${common} -o IdentitiesOnly=yes -i '${home}/${files.key}' -o 'UserKnownHostsFile=${home}/${files.knownHosts}'`;
}

/** The steps after the directory was initialised, in order. */
export const gitCommands = {
  init: ["init", "--quiet", "--template="],
  remote: (url: string) => ["remote", "add", "origin", url],
  /** Without `--heads --tags`, a server also sends the refs of all its pull requests. */
  listRefs: (name: string, refs: readonly string[]) => [
    "ls-remote",
    ...(/^refs\/(heads|tags)\/|^[^/]*$/.test(name) ? ["--heads", "--tags"] : []),
    "origin",
    ...refs.flatMap((ref) => [ref, `${ref}^{}`]),
  ],
  fetch: (ref: string) => ["fetch", "--quiet", "--depth=1", "--no-tags", "--no-recurse-submodules", "origin", ref],
  /** Lists the sizes of all files in the commit before any file is written. */
  sizes: ["ls-tree", "-r", "-l", "-z", "--full-tree", "FETCH_HEAD"],
  checkout: ["checkout", "--quiet", "--detach", "FETCH_HEAD"],
  commit: ["rev-parse", "HEAD"],
} as const;

/** Adds up the sizes in the output of `ls-tree -l -z`, which may be split into chunks at any point. */
export class TreeSize {
  #rest = "";
  bytes = 0;
  files = 0;

  push(chunk: Uint8Array): void {
    // Mode, type, object and size are ASCII and come before the tab; names do not matter.
    const entries = (this.#rest + Buffer.from(chunk).toString("latin1")).split("\0");
    this.#rest = entries.pop() ?? "";
    for (const entry of entries) {
      const size = /^\d+ blob [0-9a-f]+ +(\d+)\t/.exec(entry)?.[1];
      if (size === undefined) continue;

      this.bytes += Number(size);
      this.files += 1;
    }
  }
}
