import { parse } from "yaml";
import type { Credentials, HttpTransportOptions } from "#kube/http-transport.ts";
import { authProvider } from "#kube/kubeconfig/auth-provider.ts";
import { clientNodeCredentials, type KubeConfigLike } from "#kube/kubeconfig/client-node.ts";
import { type ExecCredential, execPlugin } from "#kube/kubeconfig/exec-plugin.ts";
import { impersonationHeaders } from "#kube/kubeconfig/impersonation.ts";
import { type Entry, type Fields, type Kubeconfig, mergeKubeconfigs, text } from "#kube/kubeconfig/merge.ts";
import { proxyFor } from "#kube/kubeconfig/proxy-choice.ts";
import { readReferencedFile } from "#kube/kubeconfig/referenced-file.ts";
import { systemClock } from "#system/clock.ts";
import { InputTooLargeError, readFileLimitedSync } from "#system/read-limited.ts";
import { errorMessage } from "#util/error-message.ts";
import { isObject } from "#util/json.ts";
import { decodeText } from "#util/text-file.ts";
import { checkYamlLimits } from "#util/yaml-limits.ts";

/** How to reach a cluster. This is everything that `httpTransport` needs except the clock, randomness and logger. */
export interface ClusterAccess extends Pick<HttpTransportOptions, "server" | "credentials" | "proxy"> {
  /** The context's namespace, or `default` if it has none. */
  readonly namespace: string;
}

/** How to choose among the entries of kubeconfig files. */
export interface KubeconfigChoice {
  /** The file to read, or several files that are merged like the entries of `$KUBECONFIG`. */
  readonly file?: string | readonly string[] | undefined;
  /** The context to use. Defaults to the current context. */
  readonly context?: string | undefined;
  /** The user to impersonate, like `kubectl --as`. */
  readonly as?: string | undefined;
  readonly contents?: KubeconfigContents | undefined;
}

/** The content of files that the caller has already read, by path. Any other file is read synchronously. */
export type KubeconfigContents = ReadonlyMap<string, Buffer>;

/** A kubeconfig is not valid YAML. The message includes the file and the position. */
export class NoYamlError extends Error {
  override readonly name = "NoYamlError";
}

/**
 * Reads a kubeconfig by the rules of kubectl (client-go). Referenced files (tokens, certificates, keys) are read again
 * whenever credentials are needed. Plugins run again when their credentials expire or are rejected.
 *
 * @param env the environment, for the proxy variables
 * @throws Error that names the file and the problem
 */
export function loadClusterAccess(
  choice: KubeconfigChoice = {},
  env: Readonly<Record<string, string | undefined>> = process.env,
): ClusterAccess {
  return clusterAccess(readKubeconfig(filesOf(choice, env), choice.contents), choice, env);
}

/**
 * Returns the access that a `KubeConfig` of `@kubernetes/client-node` describes. Like that library, it ignores the
 * proxy variables.
 *
 * @throws Error if the context or its cluster is missing
 */
export function clientNodeAccess(original: KubeConfigLike, contextName: string | undefined): ClusterAccess {
  if (typeof original?.applyToHTTPSOptions !== "function") {
    throw new Error("kubeconfig must be a path, or a KubeConfig from @kubernetes/client-node");
  }

  // Without a copy, switching the original's context would send another cluster's credentials to this server.
  const config: KubeConfigLike = Object.assign(Object.create(original), original);
  const name = contextName ?? config.getCurrentContext();
  const context = config.getContexts().find((candidate) => candidate.name === name);
  if (context === undefined) {
    const names =
      config
        .getContexts()
        .map((candidate) => candidate.name)
        .join(", ") || "none";
    throw new Error(
      `the KubeConfig has no ${name ? `context ${name}` : "current context"}; available contexts: ${names}`,
    );
  }

  config.setCurrentContext(name);
  const { server = "", proxyUrl } = config.getCurrentCluster() ?? {};
  if (!isHttpUrl(server)) throw new Error(`the KubeConfig context ${name} has no cluster with an http or https URL`);

  // Like kubectl, send no credentials to a server without TLS, such as `kubectl proxy`.
  const withoutCredentials = async () => ({
    headers: impersonationHeaders({ as: config.getCurrentUser()?.impersonateUser }),
  });
  return {
    server,
    namespace: context.namespace?.trim() || "default",
    proxy: proxyFor(server, text(proxyUrl), {}),
    credentials: server.startsWith("https:") ? () => clientNodeCredentials(config) : withoutCredentials,
  };
}

const isHttpUrl = (server: string): boolean => URL.canParse(server) && /^https?:/.test(server);

const filesOf = ({ file }: KubeconfigChoice, env: Readonly<Record<string, string | undefined>>): readonly string[] => {
  if (typeof file === "string") return [file];
  return file ?? [env.KUBECONFIG || `${env.HOME}/.kube/config`];
};

/** Reads and merges files into one kubeconfig. @throws Error if a file cannot be read */
export function readKubeconfig(files: readonly string[], contents?: KubeconfigContents): Kubeconfig {
  return mergeKubeconfigs(files.map((file) => ({ file, value: readYaml(file, contents?.get(file)) })));
}

function readYaml(file: string, preloaded: Buffer | undefined): unknown {
  try {
    const bytes = preloaded ?? readFileLimitedSync(file);
    const content = decodeText(bytes) ?? bytes.toString();
    // The certificates of many clusters can be larger than any manifest.
    checkYamlLimits(content, Number.POSITIVE_INFINITY);
    return parse(content, { logLevel: "error", stringKeys: true });
  } catch (cause) {
    const why = errorMessage(cause);
    if (cause instanceof InputTooLargeError || (cause instanceof Error && "code" in cause && "path" in cause)) {
      throw new Error(`the kubeconfig ${file} cannot be read: ${why}`, { cause });
    }

    // After its first line, the library's message shows an excerpt of the file.
    throw new NoYamlError(`the kubeconfig ${file} is not valid YAML: ${why.split("\n", 1)[0]?.replace(/:$/, "")}`, {
      cause,
    });
  }
}

function clusterAccess(
  config: Kubeconfig,
  { context: wanted, as }: KubeconfigChoice,
  env: Readonly<Record<string, string | undefined>>,
): ClusterAccess {
  const name = wanted ?? config.currentContext;
  const context = name === undefined ? undefined : config.contexts.get(name)?.fields;
  if (context === undefined && name !== undefined) {
    const names = [...config.contexts.keys()].join(", ") || "none";
    throw new Error(`the kubeconfig has no context ${name}; available contexts: ${names}`);
  }

  const cluster = config.clusters.get(text(context?.cluster) ?? "");
  const server = text(cluster?.fields.server);
  if (cluster === undefined || server === undefined) {
    throw new Error(
      `the kubeconfig context ${name ?? "(none)"} does not specify a cluster; ` +
        "set one with kubectl config use-context, or pass --context",
    );
  }

  if (!isHttpUrl(server)) {
    throw new Error(`the server in the kubeconfig ${cluster.file} is not an http or https URL: ${server}`);
  }

  const userName = text(context?.user);
  const user = userName === undefined ? undefined : config.users.get(userName);
  // A server without TLS, such as `kubectl proxy`, needs no user.
  if (userName !== undefined && user === undefined && server.startsWith("https:"))
    throw new Error(`the kubeconfig has no user ${userName}`);
  return {
    server,
    namespace: text(context?.namespace) ?? "default",
    proxy: proxyFor(server, text(cluster.fields["proxy-url"]), env),
    credentials: credentialsOf(cluster, {
      file: (user ?? cluster).file,
      fields: { ...user?.fields, ...(as && { as }) },
    }),
  };
}

/**
 * Follows client-go's precedence. A token wins over a password, and a plugin is used only without other credentials.
 */
function credentialsOf(cluster: Entry, user: Entry): HttpTransportOptions["credentials"] {
  const { fields } = user;
  const impersonation = impersonationHeaders(fields);
  // Like kubectl, send no credentials to a server without TLS, such as `kubectl proxy`.
  if (!text(cluster.fields.server)?.startsWith("https:")) return async () => ({ headers: impersonation });

  const has = (...names: string[]) => names.some((name) => text(fields[name]) !== undefined);
  const hasCertificate = has("client-certificate", "client-certificate-data");
  if (hasCertificate && !has("client-key", "client-key-data")) {
    throw new Error(`the kubeconfig ${user.file} has a client certificate without client-key or client-key-data`);
  }

  const plugin =
    isObject(fields.exec) && !hasCertificate && !has("token", "tokenFile", "username")
      ? execPlugin(user, fields.exec, () => clusterInfo(cluster), systemClock)
      : undefined;
  const provider = isObject(fields["auth-provider"]) ? authProvider(user) : undefined;
  return async (renew): Promise<Credentials> => {
    const pluginCredential: ExecCredential = (await plugin?.(renew)) ?? {};
    const authorization =
      (await ownAuthorization(user)) ?? bearer(pluginCredential.token) ?? (await provider?.(renew)) ?? undefined;
    return {
      headers: { ...(authorization !== undefined && { authorization }), ...impersonation },
      tls: {
        ca: await pem(cluster, "certificate-authority"),
        cert: pluginCredential.cert ?? (await pem(user, "client-certificate")),
        key: pluginCredential.key ?? (await pem(user, "client-key")),
        servername: text(cluster.fields["tls-server-name"]),
        rejectUnauthorized: cluster.fields["insecure-skip-tls-verify"] === true ? false : undefined,
      },
    };
  };
}

const bearer = (token: string | undefined) => (token === undefined ? undefined : `Bearer ${token}`);

/** A token file takes precedence over a token, because it is more recent (client-go refreshes from it). */
async function ownAuthorization({ file, fields }: Entry): Promise<string | undefined> {
  const tokenFile = text(fields.tokenFile);
  try {
    if (tokenFile !== undefined) return bearer((await readReferencedFile(file, tokenFile)).trim());
  } catch (error) {
    if (text(fields.token) === undefined) throw error;
  }

  if (text(fields.token) !== undefined) return bearer(text(fields.token));

  const { username, password } = fields;
  if (text(username) === undefined && text(password) === undefined) return undefined;
  return `Basic ${Buffer.from(`${username ?? ""}:${password ?? ""}`).toString("base64")}`;
}

/** Reads a certificate or key. Inline data in the kubeconfig takes precedence over a referenced file. */
async function pem({ file, fields }: Entry, field: string): Promise<string | undefined> {
  const data = text(fields[`${field}-data`]);
  if (data !== undefined) return Buffer.from(data, "base64").toString("utf8");

  const path = text(fields[field]);
  return path === undefined ? undefined : readReferencedFile(file, path);
}

/** The cluster information that a plugin receives with `provideClusterInfo`. */
async function clusterInfo(cluster: Entry): Promise<Fields> {
  const { extensions, "certificate-authority": _, "certificate-authority-data": __, ...otherFields } = cluster.fields;
  const ca = await pem(cluster, "certificate-authority");
  const execExtension: unknown = Array.isArray(extensions)
    ? extensions.find(
        (candidate: unknown) => isObject(candidate) && candidate.name === "client.authentication.k8s.io/exec",
      )
    : undefined;
  return {
    ...otherFields,
    ...(ca !== undefined && { "certificate-authority-data": Buffer.from(ca).toString("base64") }),
    ...(isObject(execExtension) && { config: execExtension.extension }),
  };
}
