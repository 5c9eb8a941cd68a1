import type { RunInstall } from "#api/kinds/run-inputs.ts";
import type { Project } from "../project.ts";
import type { InstallerFiles } from "../source.ts";

export type ToolName = "uv" | "poetry" | "pdm" | "pipenv";

/** What the plan needs to know about the container and its variables. */
export interface Container {
  /** The output of `pip config list`, without the sections. */
  readonly pipSettings: Readonly<Record<string, string>>;
  /** The indexes in uv's variables. */
  readonly uvIndexes: readonly string[];
  /** Whether a variable such as PIP_FIND_LINKS has a relative path. */
  readonly namesFiles: boolean;
}

export interface PlanRequest {
  readonly project: Project;
  readonly install: Pick<RunInstall, "file" | "groups" | "extras">;
  readonly isFunction: boolean;
  readonly container: Container;
}

/** The project whose dependencies are installed. Paths are relative to the source. */
export interface Target extends PlanRequest {
  readonly directory: string;
  /** Undefined if the project has no pyproject.toml. */
  readonly pyproject: unknown;
  readonly groups: readonly string[];
  readonly extras: readonly string[];
  /** Whether {@link groups} are the tool's default groups, which the tool then selects itself. */
  readonly usesDefaultGroups?: boolean;
}

export interface Step {
  readonly tool: ToolName | "pip";
  readonly args: readonly string[];
  /** Writes the matches of a Python regular expression in the output to a file. */
  readonly output?: {
    readonly pattern: string;
    readonly file: string;
    /** The file that gets the requirements without hashes instead. */
    readonly unhashed?: string;
    /** A JSON file with the hashes to add, by the name of the package. */
    readonly hashes?: string;
  };
  /** The step is skipped if this file is empty. */
  readonly input?: string;
  /** Whether the next step does the work if this step fails. */
  readonly isOptional?: boolean;
}

/** How to install the third-party packages. */
export interface Recipe {
  readonly files: InstallerFiles;
  readonly steps: readonly Step[];
}

export interface Tool {
  readonly name: ToolName;
  /** What pip installs if the image does not have the tool. */
  readonly requirements: readonly string[];
  /** The variable that makes the tool use pip's index in place of PyPI, unless that would override the project's. */
  readonly mirrorVariable: string | undefined;
  /** The project's indexes other than PyPI. */
  readonly indexes: readonly string[];
}

/** A directory of the source that is installed as a package. */
export interface LocalProject {
  readonly path: string;
  readonly isEditable: boolean;
  readonly extras: readonly string[];
}

/** The project's own packages. */
export interface OwnPackages {
  readonly locals: readonly LocalProject[];
  /** The project itself, if nothing lists it as a requirement. */
  readonly root: LocalProject | undefined;
  /** Whether a failed build of {@link root} fails the installation. By default, it causes a warning. */
  readonly mustBuild?: boolean;
  /** Installs {@link root}, or all of the packages. By default, pip does. */
  readonly byTool?: { readonly step: Step; readonly withoutRoot?: Step };
  /** The files that determine where build requirements come from. */
  readonly indexFiles: InstallerFiles;
  /** Whether only uv knows the indexes for the build requirements. */
  readonly needsUvCache?: boolean;
}

export interface PythonPlan extends Recipe {
  /** The file that determines the packages, for messages. */
  readonly from: string;
  /** The directory in which the installers run. */
  readonly directory: string;
  /** Undefined if pip installs everything. */
  readonly tool?: Tool | undefined;
  /** pip with the locked versions, for a Pod on which the tool is missing or does not accept the project. */
  readonly fallback?: Recipe | undefined;
  /** The packages that must be installed afterwards. */
  readonly expected?: readonly string[];
  readonly own: OwnPackages;
  /** The options of pip that choose where packages come from. */
  readonly pipOptions: readonly string[];
  /** Lines for the log of each job. */
  readonly notes: readonly string[];
}

/** How to install the default groups, or why that is not possible. */
export type DefaultGroups = { readonly names: readonly string[] } & (
  | {
      readonly plan: PythonPlan;
      /** The local projects that the project or the groups require. */
      readonly localNames: readonly string[];
    }
  | { readonly problem: string }
);

export interface RunnerPlan {
  /** The tool that steps get for `uv run` or `poetry run`, even if pip installs the packages. */
  readonly runner?: Tool | undefined;
  readonly defaultGroups?: DefaultGroups | undefined;
}

/** The agent writes these files to the directory of the plan. */
export const generatedFiles = {
  requirements: ".kruntimes-requirements.txt",
  unhashed: ".kruntimes-unhashed.txt",
  hashes: ".kruntimes-hashes.json",
  constraints: ".kruntimes-constraints.txt",
  options: ".kruntimes-options.txt",
} as const;
