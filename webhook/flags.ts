import { neededFlag, parseStrings, type ServingFlags, servingFlagNames, servingFlags } from "#process/flags.ts";

export interface WebhookFlags extends ServingFlags {
  /** User name of the controller: `system:serviceaccount:NAMESPACE:NAME`. */
  readonly controller: string;
}

/**
 * Parses the webhook's flags, which the Helm chart sets. With `--client-ca-file`, the webhook only serves clients with
 * a certificate from that CA. The API server presents one if its AdmissionConfiguration provides it.
 */
export function parseFlags(args: readonly string[]): WebhookFlags {
  const component = "webhook";
  const values = parseStrings(component, [...servingFlagNames, "controller-username", "client-ca-file"], args);
  const serving = servingFlags(component, values, 9443);
  const clientCa = values["client-ca-file"];
  return {
    ...serving,
    ...(clientCa === undefined ? {} : { certificate: { ...serving.certificate, clientCa } }),
    controller: neededFlag(component, "controller-username", values["controller-username"]),
  };
}
