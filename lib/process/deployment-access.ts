import { clientNodeCredentials } from "#kube/kubeconfig/client-node.ts";
import { apiAccess } from "./api-access.ts";

/**
 * Returns a Deployment's access to its API server. In a Pod, it comes from the `KubeConfig` of
 * `@kubernetes/client-node`. A local cluster has no service account, and does not load that library.
 *
 * @param env the environment of this process, which the library reads directly
 * @param root the directory below which the service account is mounted
 * @throws the errors of {@link apiAccess}
 */
export async function deploymentAccess(
  env: Parameters<typeof apiAccess>[0],
  root = "",
): Promise<ReturnType<typeof apiAccess>> {
  if (env.KRUNTIMES_API_SERVER || !env.KUBERNETES_SERVICE_HOST || !env.KUBERNETES_SERVICE_PORT) return apiAccess(env);

  const { KubeConfig } = await import("@kubernetes/client-node");
  const load = () => {
    const config = new KubeConfig();
    config.loadFromCluster(root);
    return config;
  };

  // A KubeConfig keeps its token for a minute, but the transport needs the current token after a 401 response.
  return { server: load().getCurrentCluster()?.server ?? "", credentials: () => clientNodeCredentials(load()) };
}
