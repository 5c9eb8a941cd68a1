/** Loads the statecharts of a Git commit or of the working tree. Loading a revision runs its code in this process. */
import { execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  globSync,
  mkdtempDisposableSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseSync, Visitor } from "rolldown/utils";
import type { Lifecycle } from "#machines/index.ts";
import type { Rule } from "#machines/rerun/rules.ts";
import type { Walk } from "#test/model/samples/samples.ts";
import { CodeReader } from "./code.ts";
import { type Planner, rerunSamplesFile } from "./rerun-rules.ts";
import { SourceTree } from "./source-tree.ts";
import { readStatechart, type Samples, type Statechart, sourceKey } from "./statechart.ts";

export type { Statechart };

export interface Revision {
  /** A temporary copy of the files that the statecharts need, with their original line numbers. */
  readonly directory: string;
  /** Empty if the revision has no `machines/index.ts`. */
  readonly statecharts: readonly Statechart[];
  /** Absent if the revision has no `machines/rerun/`. */
  readonly planner?: Planner | undefined;
  readonly tree: SourceTree;
  /** Deletes the directory. The statecharts remain usable. */
  close(): void;
}

/** A revision does not exist or cannot be loaded. The message is meant for the user. */
export class RevisionError extends Error {
  override readonly name = "RevisionError";
}

const samplesFolder = "test/model/samples";

/** The statecharts and their samples import nothing else from the repository. */
const requiredPaths = ["machines", "api", "util", samplesFolder, "package.json"];

/** Unlike `import`, this always uses the loader of Node.js, even under Vitest, which would rewrite the functions. */
const require = createRequire(import.meta.url);

function git(root: string, ...args: readonly string[]): string | undefined {
  try {
    return execFileSync("git", ["-C", root, ...args], { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim();
  } catch {
    return undefined;
  }
}

/** Returns the commit that a ref names. */
export function resolveCommit(root: string, ref: string): string {
  const commit = git(root, "rev-parse", "--verify", "--quiet", "--end-of-options", `${ref}^{commit}`);
  if (commit === undefined)
    throw new RevisionError(`"${ref}" is not a commit in this repository; fetch it first, or specify another ref`);
  return commit;
}

/**
 * Returns the commit at which this branch left the main branch. On the main branch, returns the previous commit, if
 * any.
 */
export function mergeBase(root: string): string | undefined {
  const head = git(root, "rev-parse", "HEAD");
  for (const main of ["origin/HEAD", "origin/main", "main"]) {
    const base = git(root, "merge-base", "HEAD", main);
    if (base !== undefined && base !== head) return base;
  }

  return git(root, "rev-parse", "--verify", "--quiet", "HEAD^");
}

/**
 * Loads the statecharts of a ref, or of the working tree if `ref` is omitted.
 * @throws RevisionError
 */
export function loadRevision(root: string, ref?: string): Revision {
  const commit = ref === undefined ? undefined : resolveCommit(root, ref);
  const directory = realpathSync(mkdtempSync(join(tmpdir(), "statecharts-")));
  const close = () => rmSync(directory, { recursive: true, force: true });
  try {
    const tree = SourceTree.read(root, commit);
    if (commit === undefined) copyWorkingTree(root, directory);
    else extractCommit(root, commit, directory, requiredPaths);
    if (!existsSync(join(directory, "machines/index.ts"))) return { directory, statecharts: [], tree, close };

    linkPackages(directory);
    for (const file of machineFiles(directory)) {
      writeFileSync(join(directory, file), markTransitions(file, readFileSync(join(directory, file), "utf8")));
    }

    const reader = new CodeReader(directory);
    const statecharts = loadLifecycles(join(directory, "machines")).map((lifecycle) =>
      readStatechart(lifecycle.name, lifecycle.machine, loadSamples(directory, lifecycle), reader),
    );
    return { directory, statecharts, planner: loadPlanner(directory, reader), tree, close };
  } catch (cause) {
    close();
    const why = String(cause).replaceAll(`${directory}/`, "");
    throw new RevisionError(`the statecharts of ${ref ?? "the working tree"} cannot be loaded: ${why}`, { cause });
  }
}

/** Extracts a whole commit into a temporary directory, in which its code can run. */
export function checkOut(root: string, ref: string): Disposable & { readonly path: string } {
  const commit = resolveCommit(root, ref);
  const directory = mkdtempDisposableSync(join(realpathSync(tmpdir()), "statecharts-"));
  extractCommit(root, commit, directory.path, git(root, "ls-tree", "--name-only", commit)?.match(/.+/g) ?? []);
  linkPackages(directory.path);
  return directory;
}

function linkPackages(directory: string): void {
  symlinkSync(join(import.meta.dirname, "../../node_modules"), join(directory, "node_modules"));
}

/** Lists the source files in `machines/`, by their path from `directory`. */
function machineFiles(directory: string): string[] {
  return globSync("machines/**/*.ts", { cwd: directory })
    .filter((file) => !file.endsWith(".test.ts"))
    .sort();
}

/** Imports the `index.ts` of a copy of `machines/`. */
export function loadLifecycles(folder: string): readonly Lifecycle[] {
  return require(join(folder, "index.ts")).lifecycles;
}

function loadPlanner(directory: string, reader: CodeReader): Planner | undefined {
  const load = (file: string) => require(join(directory, file));
  if (!existsSync(join(directory, "machines/rerun"))) return undefined;

  const rules: readonly Rule[] = load("machines/rerun/rules.ts").rerunRules;
  return {
    rules: rules.map((rule) => ({ ...rule, code: reader.read(rule.matches) })),
    plan: load("machines/rerun/plan.ts").planRerun,
    samples: load(rerunSamplesFile).rerunSamples,
  };
}

function copyWorkingTree(root: string, directory: string): void {
  for (const path of requiredPaths.filter((each) => existsSync(join(root, each)))) {
    cpSync(join(root, path), join(directory, path), { recursive: true, dereference: true });
  }
}

function extractCommit(root: string, commit: string, directory: string, wanted: readonly string[]): void {
  const paths = wanted.filter((path) => git(root, "cat-file", "-e", `${commit}:${path}`) !== undefined);
  if (paths.length === 0) return;

  const archive = execFileSync("git", ["-C", root, "archive", "--format=tar", commit, ...paths], {
    maxBuffer: 256 * 1024 * 1024,
  });
  execFileSync("tar", ["-x", "-C", directory], { input: archive });
}

/**
 * Adds its own location to each transition, which is an object literal with a `description`, and with `meta` or a
 * spread. The location is inserted beside the description, so that it replaces the location of a spread transition. No
 * line moves.
 */
function markTransitions(file: string, source: string): string {
  const marks: { readonly offset: number; readonly line: number }[] = [];
  new Visitor({
    ObjectExpression({ properties, start }) {
      const property = (name: string) =>
        properties.find((each) => each.type === "Property" && each.key.type === "Identifier" && each.key.name === name);
      const description = property("description");
      const mayHaveMeta = property("meta") !== undefined || properties.some(({ type }) => type === "SpreadElement");
      if (description === undefined || !mayHaveMeta) return;

      marks.push({ offset: description.start, line: source.slice(0, start).split("\n").length });
    },
  }).visit(parseSync(file, source).program);
  const lastFirst = marks.toSorted((a, b) => b.offset - a.offset);
  return lastFirst.reduce((text, { offset, line }) => {
    const location = JSON.stringify({ file, line });
    return `${text.slice(0, offset)}[Symbol.for("${sourceKey}")]: ${location}, ${text.slice(offset)}`;
  }, source);
}

/** Loads the sample events of the model tests. A statechart without samples can be compared, but not explored. */
function loadSamples(directory: string, { name, initial }: Lifecycle): Samples {
  const file = join(directory, samplesFolder, `${name}.ts`);
  const walk = Object.values(existsSync(file) ? require(file) : {}).find(
    (value): value is Walk => typeof value === "object" && value !== null && "samples" in value,
  );
  return {
    starts: [initial(), ...(walk?.starts ?? [])],
    events: Object.values(walk?.samples ?? {}).flat(),
    essence: walk?.essence ?? (({ value }) => value),
  };
}
