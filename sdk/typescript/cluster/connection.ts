import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { errorMessage } from "#api/error-message.ts";
import { tokenDirectory } from "#api/pod-layout.ts";
import { createClient } from "#kube/client.ts";
import { httpTransport } from "#kube/http-transport.ts";
import {
  type ClusterAccess,
  type KubeconfigContents,
  loadClusterAccess,
  NoYamlError,
  readKubeconfig,
} from "#kube/kubeconfig.ts";
import type { Client } from "#kube/resource.ts";
import { silentLogger } from "#kube/silent-logger.ts";
import { systemClock } from "#kube/system-clock.ts";
import { systemRandom } from "#kube/system-random.ts";
import { apiAccess } from "#process/api-access.ts";
import { findGateway } from "#sdk/gateway/address.ts";
import { Gateway } from "#sdk/gateway/gateway.ts";

/** Which cluster. */
export interface ClusterChoice {
  /** Path of a kubeconfig; default the files of `$KUBECONFIG`, then `~/.kube/config`, then the service account of the Pod. */
  readonly kubeconfig?: string | undefined;
  /** Context of the kubeconfig; default the current one. */
  readonly context?: string | undefined;
}

/** A cluster that can be talked to. */
export interface Connection {
  readonly client: Client;
  /** Address, for messages. */
  readonly server: string;
  /** Namespace of the context. */
  readonly namespace: string;
  /** The gateway of the cluster, for the same user. @throws NoGatewayError when it has none */
  gateway(): Promise<Gateway>;
  close(): Promise<void>;
}

/**
 * Nothing that was given leads to a cluster, or not to the one that was asked for.
 *
 * What to do: what {@link advice} says.
 */
export class NoClusterError extends Error {
  override readonly name = "NoClusterError";
  /** A sentence. */
  readonly advice: string;

  constructor(message: string, advice: string, options?: ErrorOptions) {
    super(message, options);
    this.advice = advice;
  }
}

/** Where clusters are looked for, and for whom. */
export interface ClusterSearchContext {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Has `.kube/config`. */
  readonly home: string;
  /** Where a Pod has the token of its service account. */
  readonly tokenDirectory: string;
  /** How the caller writes an option, for advice. */
  option(name: keyof ClusterChoice): string;
  /** Name of the program, which the server's audit log shows. */
  readonly userAgent: string;
  readonly kubeconfigContents?: KubeconfigContents | undefined;
  /** Told what the server warns of. */
  readonly onWarning?: ((text: string) => void) | undefined;
}

/** This process and its user. */
export const surroundings = (): ClusterSearchContext => ({
  env: process.env,
  home: homedir(),
  tokenDirectory,
  option: (name) => `the option ${name}`,
  userAgent: "kruntimes",
});

/**
 * Connects as kubectl would. Nothing is sent yet.
 *
 * @throws NoClusterError when no kubeconfig leads to a cluster
 */
export function openConnection(choice: ClusterChoice, around: ClusterSearchContext): Connection {
  const access = accessOf(choice, around);
  const deps = { clock: systemClock, random: systemRandom, logger: silentLogger };
  const transport = httpTransport({ ...access, ...deps, userAgent: around.userAgent, onWarning: around.onWarning });
  const client = createClient(transport);
  let gateway: Promise<Gateway> | undefined;
  return {
    client,
    server: access.server,
    namespace: access.namespace,
    gateway() {
      gateway ??= findGateway(client)
        .then((place) => new Gateway(place, access.credentials, systemClock))
        .catch((error: unknown) => {
          gateway = undefined;
          throw error;
        });
      return gateway;
    },
    async close() {
      await Promise.all([transport.close(), gateway?.then((one) => one.close()).catch(() => {})]); // there was none
    },
  };
}

function accessOf({ kubeconfig, context }: ClusterChoice, around: ClusterSearchContext): ClusterAccess {
  const files = kubeconfigFiles(kubeconfig, around);
  if (files.length === 0) return accessInPod({ context }, around);
  try {
    return loadClusterAccess({ file: files, context, contents: around.kubeconfigContents }, around.env);
  } catch (error) {
    if (error instanceof NoYamlError) {
      throw new NoClusterError(
        error.message,
        `Correct it, or choose another one with ${around.option("kubeconfig")}.`,
        {
          cause: error,
        },
      );
    }
    const message = errorMessage(error);
    throw new NoClusterError(message, "`kubectl config get-contexts` lists what there is.", { cause: error });
  }
}

/** What Kubernetes gives to every Pod: the address of its API server, a token, and the namespace of the Pod. */
function accessInPod({ context }: ClusterChoice, { env, tokenDirectory, option }: ClusterSearchContext): ClusterAccess {
  if (context !== undefined) {
    throw new NoClusterError(
      `there is no context ${context}: in a Pod without a kubeconfig there is its service account only`,
      `Leave out ${option("context")}, or pass ${option("kubeconfig")}.`,
    );
  }
  const { KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT = "443" } = env;
  const access = apiAccess({ KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT }, tokenDirectory);
  return { ...access, namespace: readFileSync(join(tokenDirectory, "namespace"), "utf8").trim() };
}

/** Names of the contexts of all kubeconfig files that count. */
export function contextNames(file: string | undefined, contents?: KubeconfigContents): readonly string[] {
  return kubeconfigFiles(file, surroundings()).flatMap((one) => {
    try {
      return [...readKubeconfig([one], contents).contexts.keys()];
    } catch {
      // Completion of a name is no place to complain about a file.
      return [];
    }
  });
}

/**
 * The kubeconfig files that count; none in a Pod with a service account.
 *
 * @throws NoClusterError when there is none: the library would fall back to localhost:8080 in silence, which is nobody's
 */
export function kubeconfigFiles(
  file: string | undefined,
  { env, home, tokenDirectory, option }: ClusterSearchContext,
): readonly string[] {
  const named = file === undefined ? [...new Set((env.KUBECONFIG ?? "").split(delimiter).filter(Boolean))] : [file];
  // Of several files those that are missing are skipped, as kubectl does; with none of them there is nothing to talk to.
  const there = named.filter((one) => existsSync(one));
  if (named.length > 0 && there.length === 0) {
    throw new NoClusterError(
      `there is no kubeconfig ${named.join(", ")}`,
      `Check ${file === undefined ? "KUBECONFIG" : option("kubeconfig")}; \`krt local status\` shows that of a local cluster.`,
    );
  }
  if (there.length > 0) return there;
  const usual = join(home, ".kube/config");
  if (existsSync(usual)) return [usual];
  if (env.KUBERNETES_SERVICE_HOST && existsSync(`${tokenDirectory}/token`)) return [];
  throw new NoClusterError(
    "no cluster is configured",
    `Pass ${option("kubeconfig")} or set KUBECONFIG; \`krt local up\` starts a cluster on this machine.`,
  );
}
