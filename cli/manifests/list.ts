import { member } from "./members.ts";
import type { ParsedDocument } from "./parse.ts";

/** Returns the items of a `kind: List`, which `kubectl get a b -o yaml` prints, or else the document itself. */
export function objectsOf(document: ParsedDocument): readonly ParsedDocument[] {
  const { value, at, scalar } = document;
  const items = member(value, "items");
  if (member(value, "kind") !== "List" || !Array.isArray(items)) return [document];
  return items.flatMap((item: unknown, index) => {
    const inList = (path: string) => (path === "" ? `items[${index}]` : `items[${index}].${path}`);
    return objectsOf({
      ...document,
      value: item,
      at: (path, inText) => at(inList(path), inText),
      scalar: (path) => scalar(inList(path)),
    });
  });
}
