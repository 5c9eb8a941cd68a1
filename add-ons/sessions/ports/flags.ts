import { portSiteFlagNames, portSiteFlags } from "#agent-link/port-flags.ts";
import type { PortSite } from "#agent-link/port-urls.ts";
import type { CertificateFiles } from "#process/certificate-files.ts";
import { neededFlag, portFlag } from "#process/flags.ts";

export const portServerFlagNames = [
  ...portSiteFlagNames,
  "ports-port",
  "ports-tls-cert-file",
  "ports-tls-key-file",
] as const;

export interface PortServerFlags {
  readonly site: PortSite;
  readonly port: number;
  readonly certificate: CertificateFiles;
}

/** Returns no settings if the flags specify no domain. @throws UsageError */
export function portServerFlags(values: Partial<Record<(typeof portServerFlagNames)[number], string>>): {
  readonly portServer?: PortServerFlags;
} {
  const { portSite: site } = portSiteFlags("gateway", values);
  if (site === undefined) return {};

  const certificate = {
    cert: neededFlag("gateway", "ports-tls-cert-file", values["ports-tls-cert-file"]),
    key: neededFlag("gateway", "ports-tls-key-file", values["ports-tls-key-file"]),
  };
  return { portServer: { site, certificate, port: portFlag("gateway", "ports-port", values["ports-port"] ?? "8444") } };
}
