/**
 * Container variables that would affect how the executor's Node.js starts inside the user's image. The launcher renames
 * them before it starts Node.js, and the executor restores them for the programs that it starts. This module is pure.
 */
export const keptVariables: readonly string[] = [
  // These would make the executor's loader load libraries built for another libc, or write to stderr.
  "LD_PRELOAD",
  "LD_AUDIT",
  "LD_DEBUG",
  "GLIBC_TUNABLES",
  // Meant for the Node or the OpenSSL of the user's programs.
  "NODE_OPTIONS",
  "NODE_PATH",
  "NODE_DEBUG",
  "NODE_V8_COVERAGE",
  "NODE_EXTRA_CA_CERTS",
  "NODE_COMPILE_CACHE",
  "OPENSSL_CONF",
];

/** The prefix that the launcher adds to a variable that it renames. */
export const keptPrefix = "KRUNTIMES_KEPT_";

/** Restores the container's original environment from the environment that the launcher left. */
export function containerEnvironment(
  env: Readonly<Record<string, string | undefined>>,
): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.entries(env).map(([name, value]) => [
      name.startsWith(keptPrefix) ? name.slice(keptPrefix.length) : name,
      value,
    ]),
  );
}
