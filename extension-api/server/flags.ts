import { installationFlag } from "#agent-link/flags.ts";
import { choiceFlag, parseStrings, servingFlagNames, servingFlags } from "#process/flags.ts";

/** Parses the command line of the run-extension-api, which the Helm chart generates. */
export function parseFlags(args: readonly string[]) {
  const component = "run-extension-api";
  const values = parseStrings(component, [...servingFlagNames, "installation", "sessions-require-create"], args);
  const requireCreate = values["sessions-require-create"] ?? "false";
  return {
    ...servingFlags(component, values, 8443),
    ...installationFlag(component, values.installation),
    sessionsRequireCreate:
      choiceFlag(component, "sessions-require-create", requireCreate, ["true", "false"]) === "true",
  };
}
