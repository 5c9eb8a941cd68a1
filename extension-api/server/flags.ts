import { installationFlag } from "#agent-link/flags.ts";
import { parseStrings, servingFlagNames, servingFlags } from "#process/flags.ts";

/** Parses the command line of the run-extension-api, which the Helm chart generates. */
export function parseFlags(args: readonly string[], addOnFlagNames: readonly string[] = []) {
  const component = "run-extension-api";
  const names = [...servingFlagNames, ...addOnFlagNames, "installation"] as const;
  const values = parseStrings(component, names, args);
  return {
    ...servingFlags(component, values, 8443),
    ...installationFlag(component, values.installation),
    addOnFlags: values,
  };
}
