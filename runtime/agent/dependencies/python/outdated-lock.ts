/** Detects an outdated lock file, which `uv sync --frozen` would install without a warning. This module is pure. */
import { propertiesOf } from "#util/json.ts";
import { at, listOf, stringsOf } from "../documents.ts";
import { localEntries, nameOf } from "./lock.ts";
import type { Manager } from "./managers.ts";
import type { Target } from "./plan-types.ts";
import { extrasIn, extrasOf, groupsOf, pyprojectIn } from "./pyproject.ts";
import { packageName } from "./requirements.ts";

const shortName = (requirement: string | undefined) => requirement && packageName(requirement).slice(0, 100);

/** Returns the name of a requirement that the lock file lacks, or has in another version. */
export function missingFromLock({ entries }: Manager, requirements: readonly string[]): string | undefined {
  const locked = Map.groupBy(entries, nameOf);
  const short = (text: string) => text.replace(/^==|\+.*/g, "").replace(/(\.0){1,4}$/, "");

  function isLocked(line: string): boolean {
    const wanted = /^[^=]*== *([\w.+!-]*\w)(?:\s|$)/.exec(line)?.[1];
    const versions = locked.get(packageName(line))?.map((entry) => stringsOf([at(entry, "version")])[0]) ?? [];
    return versions.some((version) => !wanted || !version || short(version) === short(wanted));
  }

  // A lock file need not contain the packages for other platforms.
  return shortName(requirements.find((line) => !line.includes(";") && !isLocked(line)));
}

/** uv.lock records what each local project required. Returns the name of a requirement that has changed since then. */
export function changedSinceLock(target: Target, manager: Manager): string | undefined {
  if (manager.lock !== "uv.lock") return undefined;

  // Old versions of uv recorded nothing.
  const projects = localEntries(target, manager).filter(
    ({ kind, entry }) =>
      kind !== "file" && (at(entry, "metadata") !== undefined || at(entry, "dependencies") === undefined),
  );
  // uv can record a project's reference to its own extras as the requirements of those extras.
  const changed = projects.flatMap(({ path, entry }) =>
    changedIn(target, path, at(entry, "metadata")).filter((line) => packageName(line) !== nameOf(entry)),
  );
  return shortName(changed[0]);
}

function changedIn({ project, groups, extras }: Target, directory: string, metadata: unknown): string[] {
  const pyproject = pyprojectIn(project, directory);
  const all = listOf(at(metadata, "requires-dist"));
  const required = all.filter((entry) => !/\bextra ==/.test(stringsOf([at(entry, "marker")]).join()));
  const ofGroups = Object.values(propertiesOf(at(metadata, "requires-dev"))).flatMap(listOf);
  const notIn = (recorded: readonly unknown[], lines: unknown) =>
    stringsOf(lines).filter((line) => !recorded.some((entry) => isRecordOf(entry, line)));

  return [
    ...notIn(required, at(pyproject, "project", "dependencies")),
    ...extras.flatMap((name) => notIn(all, extrasOf(pyproject).get(packageName(name)))),
    ...groups.flatMap((name) => notIn(ofGroups, groupsOf(pyproject).get(packageName(name)))),
  ];
}

function isRecordOf(entry: unknown, line: string): boolean {
  const [requirement = ""] = line.split(/[;@]/);
  const extras = stringsOf(at(entry, "extras")).map(packageName);
  const [specifier] = stringsOf([at(entry, "specifier")]);

  const hasExtras = extrasIn(requirement).every((extra) => extras.includes(packageName(extra)));
  const hasVersions =
    specifier === undefined || clausesOf(requirement).every((one) => clausesOf(specifier).includes(one));
  return nameOf(entry) === packageName(line) && hasExtras && hasVersions;
}

/** uv normalizes the spelling of versions, so only their numbers and the operators are compared. */
const clausesOf = (text: string): string[] =>
  text.match(/[<>=!~]+ *[\d.]*\d/g)?.map((clause) => clause.replaceAll(/ |(\.0+)+$|(?<!\d)0+(?=\d)/g, "")) ?? [];
