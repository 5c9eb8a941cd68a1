import type { SecretSources } from "#workflows/step-runner/protocol.ts";
import { evaluateString } from "../expression.ts";
import { mapValues } from "./text.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the `secrets` context. A secret that does not exist is empty. */
export function secretValues(sources: SecretSources, env: Environment): Record<string, string> {
  return mapValues(sources, (source) => {
    if ("variable" in source) return env[source.variable] ?? "";

    const secrets = secretValues(source.secrets, env);
    const github = { ...(source.contexts.github as object), token: secrets.GITHUB_TOKEN ?? "" };
    return evaluateString(source.template, { contexts: { ...source.contexts, github, secrets } });
  });
}

/** Returns the variables of the Run that hold secrets. Programs must not inherit them. */
export function secretVariables(sources: SecretSources): string[] {
  return Object.values(sources).flatMap((source) =>
    "variable" in source ? [source.variable] : secretVariables(source.secrets),
  );
}

/** A short line of a secret with several lines, such as `{`, appears in other strings by chance. */
const minLineLength = 8;

/** Returns the strings to look for: each secret, and the longer lines of a secret with several lines. */
export function secretParts(secrets: readonly string[]): string[] {
  const lines = secrets.flatMap((secret) => secret.split("\n").map((line) => line.trim()));
  const parts = [...secrets.map((secret) => secret.trim()), ...lines.filter((line) => line.length >= minLineLength)];
  return [...new Set(parts)].filter((part) => part !== "");
}
