import { customResourceDefinition } from "#api/crd/crd.ts";
import { kinds } from "#api/crd/kinds.ts";
import type { CelRule } from "#api/schema/kind.ts";
import type { CustomResourceDefinition } from "#apiserver/index.ts";
import { statusRules } from "#machines/policies/status-rules.ts";
import { once } from "#util/once.ts";
import { describeForms } from "#workflows/described-forms.ts";

/**
 * Builds the definitions in `crds/` from the same sources, because reading the files would take five times as long.
 * Unlike the files, these definitions have a schema for the status of steps.
 *
 * Every call returns the same objects, so a process compiles them only for its first API server.
 */
export const platformCrds = once((): readonly CustomResourceDefinition[] => {
  const rules: Readonly<Record<string, CelRule>> = statusRules();
  return Object.entries(kinds).map(([kind, entry]) => {
    const definition = customResourceDefinition(entry, rules[kind]);
    describeForms(definition);
    return definition as unknown as CustomResourceDefinition;
  });
});
