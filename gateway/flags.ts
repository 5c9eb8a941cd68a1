import { installationFlag } from "#agent-link/flags.ts";
import { parseStrings, servingFlagNames, servingFlags, UsageError } from "#process/flags.ts";
import { deliveryLimitFlagNames, deliveryLimitFlags } from "./webhooks/rate-limiter.ts";

const ownFlagNames = ["installation", "client-ca-file", "publish-ca-file", "allowed-origins"] as const;

/** Parses the gateway's command line, which the Helm chart generates. */
export function parseFlags(args: readonly string[], addOnFlagNames: readonly string[] = []) {
  const values = parseStrings(
    "gateway",
    [...servingFlagNames, ...ownFlagNames, ...addOnFlagNames, ...deliveryLimitFlagNames],
    args,
  );
  const serving = servingFlags("gateway", values, 8443);
  const { "client-ca-file": clientCa } = values;
  return {
    ...serving,
    ...installationFlag("gateway", values.installation),
    certificate: { ...serving.certificate, ...(clientCa !== undefined && { clientCa }) },
    addOnFlags: values,
    deliveryLimits: deliveryLimitFlags("gateway", values),
    publishCaFile: values["publish-ca-file"],
    allowedOrigins: (values["allowed-origins"] ?? "").split(",").filter(Boolean).map(parseOrigin),
  };
}

/** Returns the origin as browsers send it: in lower case, and without a default port. */
function parseOrigin(text: string): string {
  const url = URL.parse(text);
  if (url !== null && url.href === `${url.origin}/` && !text.includes("*")) return url.origin;

  const advice = "use a scheme, a host and an optional port, such as https://app.example.com";
  throw new UsageError("gateway", `--allowed-origins: "${text}" is not an origin; ${advice}`);
}
