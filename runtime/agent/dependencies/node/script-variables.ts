/** Selects the values of `install.env` that a project's own scripts get in a job. This module is pure. */
import type { RunInstall } from "#api/kinds/run-inputs.ts";

const toolVariable = /^(p?npm|yarn|bun|corepack|node)_/i;
const credentialName = /auth(?!or)|token|password/i;
const urlWithLogin = /:\/\/[^\s/]*@/;

/** Returns the variables for the credentials and the URLs of registries in a tool's settings. Bun needs no braces. */
export const credentialVariablesIn = (settings: string): string[] =>
  settings
    .split("\n")
    .filter((line) => credentialName.test(line) || /registry|:\/\//i.test(line))
    .flatMap((line) => [...line.matchAll(/\$\{?(\w+)/g)].map(([, name = ""]) => name));

/**
 * The scripts write to the job's files, so they get no Secret and no access to a registry. NODE_ENV only selects the
 * packages.
 */
export function plainVariables(
  { env = [] }: Pick<RunInstall, "env">,
  values: Readonly<Record<string, string>>,
  credentialVariables: readonly string[],
): Record<string, string> {
  const secrets = env.filter(({ valueFrom }) => valueFrom?.secretKeyRef !== undefined).map(({ name }) => name);
  const hidden = new Set(["NODE_ENV", ...secrets, ...credentialVariables]);
  const isCredential = (name: string, value: string) =>
    toolVariable.test(name) && (credentialName.test(name) || urlWithLogin.test(value));

  return Object.fromEntries(
    Object.entries(values).filter(([name, value]) => !hidden.has(name) && !isCredential(name, value)),
  );
}
