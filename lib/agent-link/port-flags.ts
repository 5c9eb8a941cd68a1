/** Adapter that reads the settings for port URLs, which the gateway and the run-extension-api share. */
import { readFileSync } from "node:fs";
import { neededFlag, UsageError } from "#process/flags.ts";
import type { PortSite } from "./port-urls.ts";

export const portSiteFlagNames = ["ports-domain", "ports-key-file"] as const;

const minKeyBytes = 32;

/** Returns no site if the flags specify no domain. @throws UsageError */
export function portSiteFlags(
  component: string,
  values: Partial<Record<(typeof portSiteFlagNames)[number], string>>,
): { readonly portSite?: PortSite } {
  const { "ports-domain": domain } = values;
  if (domain === undefined) return {};
  const base = /^([a-z0-9-]+\.)*[a-z][a-z0-9-]*(:\d+)?$/.test(domain) ? URL.parse(`https://${domain}`) : null;
  if (base === null) {
    throw new UsageError(
      component,
      `--ports-domain=${domain} is not a domain; use a value such as sandbox.example.net`,
    );
  }
  const file = neededFlag(component, "ports-key-file", values["ports-key-file"]);
  const key = readFileSync(file);
  if (key.length >= minKeyBytes) return { portSite: { base, key } };
  throw new UsageError(
    component,
    `the key in ${file} has ${key.length} bytes; use at least ${minKeyBytes} random bytes`,
  );
}
