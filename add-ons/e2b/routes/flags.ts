import { domainFlag, signingKeyFlag } from "#agent-link/port-flags.ts";
import type { CertificateFiles } from "#process/certificate-files.ts";
import { choiceFlag, neededFlag, portFlag, UsageError } from "#process/flags.ts";
import type { SandboxSettings } from "./sandbox.ts";

export const e2bFlagNames = [
  "e2b-port",
  "e2b-domain",
  "e2b-key-file",
  "e2b-tls-cert-file",
  "e2b-tls-key-file",
  "e2b-isolation",
  "e2b-public-ports",
  "e2b-templates",
] as const;

export interface E2bFlags {
  readonly port: number;
  readonly base: URL | undefined;
  readonly key: Uint8Array;
  readonly certificate: CertificateFiles;
  readonly settings: SandboxSettings;
}

/** Returns no settings if the flags specify no port. @throws UsageError */
export function e2bFlags(values: Partial<Record<(typeof e2bFlagNames)[number], string>>): { readonly e2b?: E2bFlags } {
  const { "e2b-port": port, "e2b-domain": domain, "e2b-templates": templates = "" } = values;
  if (port === undefined) return {};

  const { "e2b-isolation": isolation = "Pod", "e2b-public-ports": publicPorts = "false" } = values;
  const needed = (name: keyof typeof values) => neededFlag("gateway", name, values[name]);
  return {
    e2b: {
      port: portFlag("gateway", "e2b-port", port),
      base: domain === undefined ? undefined : domainFlag("gateway", "e2b-domain", domain),
      key: signingKeyFlag("gateway", needed("e2b-key-file")),
      certificate: { cert: needed("e2b-tls-cert-file"), key: needed("e2b-tls-key-file") },
      settings: {
        isolation: choiceFlag("gateway", "e2b-isolation", isolation, ["Pod", "None"]),
        publicPorts: choiceFlag("gateway", "e2b-public-ports", publicPorts, ["true", "false"]) === "true",
        templates: new Map(templates.split(",").filter(Boolean).map(parseTemplate)),
      },
    },
  };
}

function parseTemplate(text: string): [string, string] {
  const [, template, runtime] = /^([^=]+)=([^=]+)$/.exec(text) ?? [];
  if (template !== undefined && runtime !== undefined) return [template, runtime];
  throw new UsageError("gateway", `--e2b-templates: "${text}" is not valid; use TEMPLATE=RUNTIME`);
}
