import type { IdentityRequest, RuntimeIdentity } from "#api/kinds/program-identity.ts";
import type { HttpTransportOptions } from "#kube/http-transport.ts";
import { isForbidden, isNotFound, type Transport } from "#kube/transport.ts";
import { MissingReferenceError } from "#runtime/references/port.ts";
import { BoundedMap } from "#util/bounded-map.ts";

/**
 * The shortest lifetime that Kubernetes allows. A token cannot be bound to a Pod that has a different ServiceAccount.
 */
export const tokenLifetimeSeconds = 600;

export interface IssuerDeps extends Pick<HttpTransportOptions, "server" | "credentials"> {
  readonly transport: Pick<Transport, "request">;
  readonly namespace: string;
  readonly runtime: string;
  /** The command with which a program's container prints a file. Default: `cat`. */
  readonly printCommand?: readonly string[];
}

/** Requests tokens of the ServiceAccount that the Runtime offers to programs. */
export class TokenIssuer {
  readonly offered: RuntimeIdentity;
  /** The recent tokens of each workspace, by name. A step can pass its token on, so later steps mask it too. */
  readonly recent = new BoundedMap<string, readonly string[]>(256);
  readonly #deps: IssuerDeps;

  constructor(offered: RuntimeIdentity, deps: IssuerDeps) {
    this.offered = offered;
    this.#deps = deps;
  }

  /** @throws MissingReferenceError if the account or the permission is missing */
  async issue({ audience }: IdentityRequest, signal: AbortSignal): Promise<string> {
    const { transport, namespace, runtime } = this.#deps;
    const account = this.offered.serviceAccountName;
    try {
      const { status } = await transport.request<{ status: { token: string } }>({
        method: "POST",
        path: `/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`,
        body: {
          apiVersion: "authentication.k8s.io/v1",
          kind: "TokenRequest",
          spec: { audiences: audience === undefined ? [] : [audience], expirationSeconds: tokenLifetimeSeconds },
        },
        signal,
      });
      return status.token;
    } catch (error) {
      const advice = isForbidden(error)
        ? `grant ServiceAccount runtime-${runtime} the verb create on serviceaccounts/token with the resource name ${account}`
        : isNotFound(error) && "create the ServiceAccount (a local cluster cannot issue tokens)";
      throw advice ? new MissingReferenceError(`could not get a token of ServiceAccount ${account}; ${advice}`) : error;
    }
  }

  /**
   * Returns the files with which a client reaches the API server, by name. The kubeconfig uses a credential plugin,
   * because the JavaScript client ignores `tokenFile`, and the Python client reads that file only once.
   *
   * @param requestedAt when the token was requested, in milliseconds since the epoch. Without it, clients do not cache
   * the token.
   */
  async clientFiles(directory: string, token: string, requestedAt = 0): Promise<Record<string, string>> {
    const { server, credentials, namespace, printCommand = ["cat"] } = this.#deps;
    const name = this.offered.serviceAccountName;
    const apiVersion = "client.authentication.k8s.io/v1";
    const expirationTimestamp = new Date(requestedAt + tokenLifetimeSeconds * 1000).toISOString();
    const credential = { apiVersion, kind: "ExecCredential", status: { token, expirationTimestamp } };
    const [command, ...args] = [...printCommand, `${directory}/credential.json`];
    const kubeconfig = {
      apiVersion: "v1",
      kind: "Config",
      clusters: [{ name, cluster: { server, "certificate-authority": `${directory}/ca.crt` } }],
      users: [{ name, user: { exec: { apiVersion, command, args, interactiveMode: "Never" } } }],
      contexts: [{ name, context: { cluster: name, user: name, namespace } }],
      "current-context": name,
    };
    return {
      "ca.crt": (await credentials(false)).tls?.ca ?? "",
      "credential.json": JSON.stringify(credential),
      kubeconfig: JSON.stringify(kubeconfig),
    };
  }
}
