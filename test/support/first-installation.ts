import { readFileSync } from "node:fs";
import { parse } from "yaml";

interface Values {
  readonly artifacts: { readonly artifactRetention: string; readonly logBudgetBytes: number };
}

/** Returns the values that `scripts/install.sh` sets for a new release of the Runtimes. */
export function firstInstallationValues(): Values {
  const script = readFileSync(new URL("../../scripts/install.sh", import.meta.url), "utf8");
  const [, values] = /first_runtimes_values='(.+)'/.exec(script) ?? [];
  if (values === undefined) throw new Error("scripts/install.sh does not set first_runtimes_values");
  return parse(values);
}
