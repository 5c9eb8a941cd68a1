/** Formats names as `a, b and c`, or `none`. Long lists are truncated. */
export function listOf(names: Iterable<string>, limit = 20): string {
  const all = [...names];
  if (all.length === 0) return "none";
  if (all.length > limit) return `${all.slice(0, limit).join(", ")} and ${all.length - limit} more`;
  return all.length === 1 ? `${all[0]}` : `${all.slice(0, -1).join(", ")} and ${all.at(-1)}`;
}
