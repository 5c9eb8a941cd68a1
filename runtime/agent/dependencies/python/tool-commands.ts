/** The commands with which each tool installs third-party packages. This module is pure. */
import { at, stringsOf } from "../documents.ts";
import { withoutPyPI } from "./indexes.ts";
import { type LocalEntry, nameOf } from "./lock.ts";
import type { Manager } from "./managers.ts";
import { pipInstall } from "./plan-pip.ts";
import { generatedFiles, type Step, type Target } from "./plan-types.ts";
import { extrasOf } from "./pyproject.ts";

export interface Selection extends Pick<Target, "groups" | "extras" | "pyproject" | "usesDefaultGroups"> {
  /** The member of a uv workspace whose dependencies are installed. The default is the root. */
  readonly member?: string | undefined;
}

const repeat = (flag: string, values: readonly string[]): string[] => values.map((value) => `${flag}=${value}`);

/** --locked would resolve again, without an index that appears only in the lock file. */
const uvSelection = ({ groups, extras, member, usesDefaultGroups }: Selection): string[] => [
  "--frozen",
  ...(usesDefaultGroups ? [] : ["--no-default-groups", ...repeat("--group", groups)]),
  ...repeat("--extra", extras),
  ...(member === undefined ? [] : [`--package=${member}`]),
];

export const uvSync = (selection: Selection, omitted: readonly string[]): Step => ({
  tool: "uv",
  args: ["sync", ...uvSelection(selection), ...repeat("--no-install-package", [...new Set(omitted)])],
});

export const uvPipInstall = ({ groups, extras }: Pick<Selection, "groups" | "extras">, file: string): Step => ({
  tool: "uv",
  args: ["pip", "install", "-r", file, ...repeat("--group", groups), ...repeat("--extra", extras)],
});

/** Poetry has no main group if the project lists no dependencies. */
export function poetryGroups({ pyproject, groups }: Selection): string[] {
  const tables = [at(pyproject, "project", "dependencies"), at(pyproject, "tool", "poetry", "dependencies")];
  const hasMain = tables.some((table) => table !== undefined) || extrasOf(pyproject).size > 0;
  return [...(hasMain ? ["main"] : []), ...groups];
}

/** Unlike `poetry install`, `poetry export` selects only the main group by default. */
const poetrySelection = (selection: Selection, command: "install" | "export"): string[] => [
  ...(selection.usesDefaultGroups && command === "install" ? [] : [`--only=${poetryGroups(selection).join(",")}`]),
  ...repeat("--extras", selection.extras),
  "--no-interaction",
];

/** @param omitted the directories that are installed separately, or not at all */
export function installStep({ name, lock }: Manager, selection: Selection, omitted: readonly LocalEntry[]): Step {
  const { groups, extras } = selection;
  switch (name) {
    case "uv":
      if (lock !== "uv.lock") return uvPipInstall(selection, lock ?? "pyproject.toml");
      return uvSync(
        selection,
        omitted.map((local) => local.name),
      );
    case "poetry":
      return {
        tool: name,
        args: [
          "install",
          "--no-root",
          ...poetrySelection(selection, "install"),
          ...(omitted.length > 0 ? ["--no-directory"] : []),
        ],
      };
    case "pdm":
      // PDM installs all development groups, unless it is given one of them.
      return {
        tool: name,
        args: [
          "sync",
          "--no-self",
          ...(groups.length > 0 ? [] : ["--prod"]),
          ...repeat("--group", [...groups, ...extras]),
        ],
      };
    case "pipenv": {
      const categories = ["packages", ...groups.map((group) => (group === "dev" ? "dev-packages" : group))];
      const args = groups.length > 0 ? [`--categories=${categories.join(" ")}`] : [];
      return { tool: name, args: ["install", ...(lock ? ["--deploy"] : []), ...args] };
    }
  }
}

/** A requirement with a version or a remote URL, or a local archive, with its hashes. */
const exportedLine = String.raw`^(?:[\w.-]+(?:\[.*?\])?(?:==| @ (?!file:)).*|(?:\.|[\w.-]+ @ file:)\S+\.(?:whl|zip|gz)\b.*)(?:\n +--hash=.*)*`;

/**
 * A lock file has the URLs of PyPI, which bypass a mirror. The tool therefore only lists the packages, and pip
 * downloads them and checks their hashes. Returns undefined for a tool that can use the mirror itself.
 */
export function exportSteps(
  manager: Manager,
  selection: Selection,
  omitted: readonly LocalEntry[],
  pipOptions: readonly string[],
): Step[] | undefined {
  const file = generatedFiles.requirements;
  const { unhashed } = generatedFiles;
  // One hash makes pip require hashes for the whole file, but a Git repository has none.
  const installs = [file, unhashed].map((input) => ({
    ...pipInstall([...pipOptions, "--no-deps", "-r", input]),
    input,
  }));
  const output = { file, unhashed, pattern: exportedLine };

  switch (manager.lock) {
    case "uv.lock": {
      const names = repeat(
        "--no-emit-package",
        omitted.map((local) => local.name),
      );
      return [{ tool: "uv", args: ["export", ...uvSelection(selection), ...names], output }, ...installs];
    }
    case "poetry.lock": {
      const args = ["export", ...poetrySelection(selection, "export"), "--without-urls"];
      return [{ tool: "poetry", args, output }, ...installs];
    }
    case "pylock.toml": {
      const args = [...uvPipInstall(selection, manager.lock).args, "--dry-run"];
      const pattern = String.raw`^ \+ (\S+(?: @ \S+)?)`;
      return [{ tool: "uv", args, output: { ...output, pattern, hashes: generatedFiles.hashes } }, ...installs];
    }
    default:
      return undefined;
  }
}

/**
 * Lets pip download the public packages of a uv.lock that also has other indexes, so that `uv sync` finds them
 * installed. pip's index may not be a mirror of PyPI, so pip checks the hashes, and uv downloads them if pip fails.
 */
export function mirrorSteps({ lock, entries }: Manager, selection: Selection): Step[] {
  const registryOf = (entry: unknown) => stringsOf([at(entry, "source", "registry")]);
  const indexed = lock === "uv.lock" ? entries.filter((entry) => registryOf(entry).length > 0) : [];
  const others = indexed.filter((entry) => withoutPyPI(registryOf(entry)).length > 0);
  if (others.length === indexed.length) return [];

  // A package such as PyTorch has an entry for each index, so the name is not enough.
  const pins = others.map((entry) => `${nameOf(entry)}==${stringsOf([at(entry, "version")])}`);
  const excluded = pins.map((pin) => `(?!${pin.replaceAll(/[^\w=-]/g, ".")}\\s)`).join("");
  const file = generatedFiles.requirements;
  const pattern = String.raw`^${excluded}[\w.-]+==.*(?:\n +--hash=.*)*`;

  return [
    { tool: "uv", args: ["export", ...uvSelection(selection)], output: { file, pattern } },
    { ...pipInstall(["--no-deps", "-r", file]), isOptional: true },
  ];
}
