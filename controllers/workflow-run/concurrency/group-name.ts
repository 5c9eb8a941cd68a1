import { ConcurrencyStatus } from "#api/kinds/workflow-run.ts";
import { boundOf } from "#api/schema/kind.ts";
import { hash8 } from "#util/hash.ts";

/** The maximum length of a group's name. */
export const maxGroup = boundOf(ConcurrencyStatus.properties.group);

/** Returns the name of a repository's group in its namespace. */
export function groupName(written: string, repository: string | undefined): string {
  const name = repository === undefined ? written : `${written} in ${repository}`;
  return name.length <= maxGroup ? name : `${name.slice(0, maxGroup - 9).toWellFormed()}-${hash8(name)}`;
}
