/** Lets `kubectl explain` describe the keys inside the fields that have several forms, such as `on` and `container`. */
import type { TSchema } from "@sinclair/typebox";
import type { CustomResourceDefinition } from "#api/crd/crd.ts";
import type { Structural } from "#api/crd/structural.ts";
import { ConcurrencyForm } from "./compile/concurrency.ts";
import { Container, Service } from "./plain/jobs.ts";
import { On } from "./plain/triggers.ts";

/** The compiler validates these keys and explains its errors, so the API server must keep every value, even null. */
const anyValue = { nullable: true, "x-kubernetes-preserve-unknown-fields": true } as const;

function describedKeys(form: TSchema): Structural {
  if (form.items?.properties !== undefined) return { items: { ...anyValue, ...describedKeys(form.items) } };

  const keys = Object.entries<TSchema>(form.properties ?? {}).flatMap(([name, key]) =>
    key.description ? [[name, { description: key.description, ...anyValue, ...describedKeys(key) }] as const] : [],
  );
  return keys.length === 0 ? {} : { properties: Object.fromEntries(keys) };
}

/** Adds the keys and descriptions of the compiler's schemas to a definition, which accepts the same objects as before. */
export function describeForms(definition: CustomResourceDefinition): void {
  const spec = definition.spec.versions[0].schema.openAPIV3Schema.properties?.spec?.properties;
  const job = spec?.jobs?.additionalProperties?.properties;
  const forms = [
    [spec?.on, On],
    [spec?.concurrency, ConcurrencyForm],
    [job?.concurrency, ConcurrencyForm],
    [job?.container, Container],
    [job?.services?.additionalProperties, Service],
  ] as const;
  for (const [field, form] of forms) if (field !== undefined) Object.assign(field, describedKeys(form));
}
