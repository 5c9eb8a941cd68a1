import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { isObject } from "#util/json.ts";
import { sizeOf } from "./sizes.ts";

/** Formats the value of an input or of a matrix variable. */
export const valueText = (value: unknown): string => (typeof value === "string" ? value : JSON.stringify(value));

/** Formats an input, which can also be an artifact. */
export function inputText(value: unknown): string {
  const { name, sizeBytes }: Partial<ArtifactRef> = isObject(value) ? value : {};
  return typeof sizeBytes === "number" ? `${name} (${sizeOf(sizeBytes)})` : valueText(value);
}

/**
 * Fills in the references in the name of a job or step, such as `matrix.os` or `inputs.version`. Any other expression
 * becomes an ellipsis, because its value is known only to the controller.
 */
export function fillTitle(title: string, contexts: Readonly<Record<string, unknown>>): string {
  return title.replace(/\$\{\{(.*?)\}\}/g, (_, expression: string) => {
    const value = expression.trim().split(".").reduce<unknown>(member, contexts);
    return value === undefined ? "…" : valueText(value);
  });
}

const member = (object: unknown, key: string): unknown =>
  typeof object === "object" && object !== null && Object.hasOwn(object, key) ? Reflect.get(object, key) : undefined;
