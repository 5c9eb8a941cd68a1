import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { tokenDirectory } from "#api/runtimes/pod-layout.ts";
import { createUserClient } from "#clients/client.ts";
import { type Credentials, httpTransport } from "#kube/http-transport.ts";
import type { KubeConfigLike } from "#kube/kubeconfig/client-node.ts";
import {
  type ClusterAccess,
  clientNodeAccess,
  type KubeconfigContents,
  loadClusterAccess,
  NoYamlError,
  readKubeconfig,
} from "#kube/kubeconfig.ts";
import type { Client } from "#kube/resource.ts";
import { apiAccess } from "#process/api-access.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { Gateway } from "#sdk/gateway/gateway.ts";
import { systemClock } from "#system/clock.ts";
import { systemRandom } from "#system/random.ts";
import { silentLogger } from "#system/silent-logger.ts";
import { errorMessage } from "#util/error-message.ts";

/** Selects a cluster. */
export interface ClusterChoice {
  /**
   * The path of a kubeconfig, or a loaded `KubeConfig` from `@kubernetes/client-node`. Default: the files in
   * `$KUBECONFIG`, then `~/.kube/config`, then the Pod's service account.
   */
  readonly kubeconfig?: string | KubeConfigLike | undefined;
  /** The kubeconfig context to use. Default: the current context. */
  readonly context?: string | undefined;
}

/** A connection to a cluster. */
export interface Connection {
  readonly client: Client;
  /** The URL of the API server, for messages. */
  readonly server: string;
  /** Namespace of the context. */
  readonly namespace: string;
  /** Returns the user's current credentials. */
  credentials(): Promise<Credentials>;
  /** Returns the cluster's gateway, with the same credentials. @throws NoGatewayError if the cluster has no gateway */
  gateway(): Promise<Gateway>;
  close(): Promise<void>;
}

/**
 * No cluster is configured, or the requested kubeconfig or context cannot be used.
 *
 * What to do: follow the error's {@link advice}.
 */
export class NoClusterError extends Error {
  override readonly name = "NoClusterError";
  /** A sentence that explains how to fix the configuration. */
  readonly advice: string;

  constructor(message: string, advice: string, options?: ErrorOptions) {
    super(message, options);
    this.advice = advice;
  }
}

/** Where to look for a cluster, and how to describe the calling program. */
export interface ClusterSearchContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The home directory, which may contain `.kube/config`. */
  readonly home: string;
  /** The directory in which a Pod's service account token is mounted. */
  readonly tokenDirectory: string;
  /** Formats the name of an option as the user would write it, for use in advice. */
  option(name: keyof ClusterChoice): string;
  /** Name of the program, which the server's audit log shows. */
  readonly userAgent: string;
  readonly kubeconfigContents?: KubeconfigContents | undefined;
  /** Called with each warning from the server. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** Returns the search context of the current process. */
export const currentSearchContext = (): ClusterSearchContext => ({
  env: process.env,
  home: homedir(),
  tokenDirectory,
  option: (name) => `the option ${name}`,
  userAgent: "kruntimes",
});

/**
 * Connects as kubectl would, without sending a request.
 *
 * @throws NoClusterError if no cluster is configured
 */
export function openConnection(choice: ClusterChoice, search: ClusterSearchContext): Connection {
  const access = accessOf(choice, search);
  const deps = { clock: systemClock, random: systemRandom, logger: silentLogger };
  const transport = httpTransport({ ...access, ...deps, userAgent: search.userAgent, onWarning: search.onWarning });
  const client = createUserClient(transport, search.onWarning);
  let gateway: Promise<Gateway> | undefined;
  return {
    client,
    server: access.server,
    namespace: access.namespace,
    credentials: () => access.credentials(false),
    gateway() {
      gateway ??= findGateway(client)
        .then((address) => new Gateway(address, access.credentials, systemClock))
        .catch((error: unknown) => {
          gateway = undefined;
          throw error;
        });
      return gateway;
    },
    async close() {
      // An error means that there was no gateway to close.
      await Promise.all([transport.close(), gateway?.then((one) => one.close()).catch(() => {})]);
    },
  };
}

function accessOf({ kubeconfig, context }: ClusterChoice, search: ClusterSearchContext): ClusterAccess {
  if (typeof kubeconfig === "object") return accessOfObject(kubeconfig, context);

  const files = kubeconfigFiles(kubeconfig, search);
  if (files.length === 0) return accessInPod({ context }, search);

  try {
    return loadClusterAccess({ file: files, context, contents: search.kubeconfigContents }, search.env);
  } catch (error) {
    if (error instanceof NoYamlError) {
      throw new NoClusterError(
        error.message,
        `Fix the file, or choose another kubeconfig with ${search.option("kubeconfig")}.`,
        {
          cause: error,
        },
      );
    }

    const message = errorMessage(error);
    throw new NoClusterError(message, "Run `kubectl config get-contexts` to list the available contexts.", {
      cause: error,
    });
  }
}

function accessOfObject(config: KubeConfigLike, context: string | undefined): ClusterAccess {
  try {
    return clientNodeAccess(config, context);
  } catch (cause) {
    const advice = "Load the KubeConfig first, for example with loadFromDefault(), and select one of its contexts.";
    throw new NoClusterError(errorMessage(cause), advice, { cause });
  }
}

/** Uses the API server address, token and namespace that Kubernetes provides to every Pod. */
function accessInPod({ context }: ClusterChoice, { env, tokenDirectory, option }: ClusterSearchContext): ClusterAccess {
  if (context !== undefined) {
    throw new NoClusterError(
      `context "${context}" not found: this Pod has no kubeconfig, only a service account`,
      `Omit ${option("context")}, or pass ${option("kubeconfig")}.`,
    );
  }

  const { KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT = "443" } = env;
  const access = apiAccess({ KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT }, tokenDirectory);
  return { ...access, namespace: env.POD_NAMESPACE || readFileSync(join(tokenDirectory, "namespace"), "utf8").trim() };
}

/** Returns the context names from all kubeconfig files in use. */
export function contextNames(file: string | undefined, contents?: KubeconfigContents): readonly string[] {
  return kubeconfigFiles(file, currentSearchContext()).flatMap((kubeconfigPath) => {
    try {
      return [...readKubeconfig([kubeconfigPath], contents).contexts.keys()];
    } catch {
      // Shell completion must not print errors about a file.
      return [];
    }
  });
}

/**
 * Returns the kubeconfig files to use, or an empty list in a Pod with a service account.
 *
 * @throws NoClusterError if there is neither, instead of silently falling back to localhost:8080
 */
export function kubeconfigFiles(
  file: string | undefined,
  { env, home, tokenDirectory, option }: ClusterSearchContext,
): readonly string[] {
  const named = file === undefined ? [...new Set((env.KUBECONFIG ?? "").split(delimiter).filter(Boolean))] : [file];
  // Missing files are skipped, as in kubectl, but at least one file must exist.
  const existingFiles = named.filter((one) => existsSync(one));
  if (named.length > 0 && existingFiles.length === 0) {
    throw new NoClusterError(
      `kubeconfig not found: ${named.join(", ")}`,
      `Check ${file === undefined ? "KUBECONFIG" : option("kubeconfig")}; \`krt local status\` shows the kubeconfig of a local cluster.`,
    );
  }

  if (existingFiles.length > 0) return existingFiles;

  const defaultFile = join(home, ".kube/config");
  if (existsSync(defaultFile)) return [defaultFile];
  if (env.KUBERNETES_SERVICE_HOST && existsSync(`${tokenDirectory}/token`)) return [];
  throw new NoClusterError(
    "no cluster is configured",
    `Pass ${option("kubeconfig")} or set KUBECONFIG; \`krt local up\` starts a cluster on this machine, and \`krt local status\` shows its kubeconfig.`,
  );
}
