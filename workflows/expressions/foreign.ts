import { secretAdvice } from "./secrets.ts";

/** Unsupported contexts and functions of GitHub Actions, by lower-case name, with what to write instead. */
export const foreignNames: ReadonlyMap<string, string> = new Map([
  ["github", "Use run.name, run.workflow or run.attempt, or pass the value as an input."],
  ["secrets", secretAdvice],
  ["vars", "Set the value in the Workflow's env, or pass it as an input."],
  [
    "runner",
    "To get information about the machine, run a command such as `uname -m` in the script. For temporary files, use the working directory.",
  ],
  ["services", "Deploy the service separately, and connect to its Kubernetes Service."],
  ["hashfiles", "Compute the hash in a step with `sha256sum FILES`, and pass it on as an output."],
]);
