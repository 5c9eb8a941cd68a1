/** What the programs of a local cluster receive from the shell that started it. */
import { dirname } from "node:path";

/**
 * The settings without which a program cannot reach the network from this machine: proxies, certificate authorities and
 * the mirrors of package registries. Tokens are not on the list.
 */
const networkSettings = [
  /^(https?|all|no)_proxy$/i,
  /^(SSL_CERT_(FILE|DIR)|NODE_EXTRA_CA_CERTS|(REQUESTS|CURL|AWS)_CA_BUNDLE|GIT_SSL_CA(INFO|PATH)|PIP_CERT|CARGO_HTTP_CAINFO)$/,
  /^(NODE_USE_(ENV_PROXY|SYSTEM_CA)|UV_(NATIVE_TLS|SYSTEM_CERTS))$/,
  /^npm_config_(registry|cafile|(https_)?proxy|noproxy)$/i,
  /^(PIP_((EXTRA_)?INDEX_URL|TRUSTED_HOST)|UV_(DEFAULT_INDEX|INDEX_URL|INSECURE_HOST)|GOPROXY|GOSUMDB)$/,
  /^(COREPACK_NPM_REGISTRY|YARN_(REGISTRY|NPM_REGISTRY_SERVER)|BUN_CONFIG_REGISTRY|RUSTUP_DIST_SERVER|RUNNER_CONDA_CHANNEL)$/,
];

/**
 * Returns the additional variables of an executor, which every Run inherits.
 *
 * @param entry Node.js and the `kruntimes` program. They replace the copy that the injector puts into a real Pod.
 * @param compileCache the directory of this process's compile cache, as Node.js reports it
 */
export function executorVariables(
  env: Readonly<Record<string, string | undefined>>,
  [node, ...program]: readonly string[],
  compileCache: string | undefined,
): Record<string, string | undefined> {
  return {
    ...Object.fromEntries(
      Object.entries(env).filter(([name]) => networkSettings.some((pattern) => pattern.test(name))),
    ),
    KRUNTIMES_NODE: node,
    KRUNTIMES_PROGRAM: program.at(-1),
    // Node.js appends a directory for its version.
    KRUNTIMES_COMPILE_CACHE: compileCache && dirname(compileCache),
  };
}
