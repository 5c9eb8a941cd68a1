import { findCondition } from "#api/status/conditions.ts";
import { type Check, ok, warning } from "./finding.ts";
import { allRuntimes } from "./work.ts";

const advice = "Use nodes that have Linux 5.19 or later with Landlock enabled, or set isolation: Pod on the Runs.";

const disabled = "confinement is disabled, so Runs that share a Pod can read and delete each other's files";

/** Reports what is in force for each Runtime. */
export const confinement: Check = async (context) =>
  (await allRuntimes(context)).flatMap(({ metadata: { namespace, name }, spec, status }) => {
    if (spec.confinement === "Disabled")
      return warning(`${namespace}/${name}: ${disabled}`, "Remove spec.confinement from the Runtime.");

    const condition = findCondition(status?.conditions, "Confined");
    if (condition === undefined) return [];

    const text = `${namespace}/${name}: ${condition.message}`;
    if (condition.status !== "False") return ok(text);
    return warning(text, condition.reason === "LandlockUnavailable" ? advice : "Wait for the rollout to finish.");
  });
