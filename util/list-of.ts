/** Formats names as `a, b and c`, or `none`. Long lists are truncated. */
export function listOf(names: Iterable<string>, limit = 20): string {
  const items = [...names];
  if (items.length === 0) return "none";
  if (items.length > limit) return `${items.slice(0, limit).join(", ")} and ${items.length - limit} more`;
  return items.length === 1 ? `${items[0]}` : `${items.slice(0, -1).join(", ")} and ${items.at(-1)}`;
}
