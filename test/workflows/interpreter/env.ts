import { simulatedObjects } from "#test/simulation/references.ts";
import { propertiesOf } from "#util/json.ts";
import { type Contexts, render, type Strings } from "./expressions.ts";

/**
 * Evaluates an `env`. A missing optional key hides the variable of an outer level, so a script reads an empty string.
 */
export const renderEnv = (env: Contexts | undefined, contexts: Contexts): Strings =>
  Object.fromEntries(Object.entries(env ?? {}).map(([name, value]) => [name, renderVariable(value, contexts) ?? ""]));

function renderVariable(value: unknown, contexts: Contexts): string | undefined {
  const references = propertiesOf(propertiesOf(value).valueFrom) as Record<string, { key: string }>;
  const { secretKeyRef, configMapKeyRef } = references;
  if (secretKeyRef) return simulatedObjects.Secret[secretKeyRef.key];
  return configMapKeyRef ? simulatedObjects.ConfigMap[configMapKeyRef.key] : render(value, contexts);
}
