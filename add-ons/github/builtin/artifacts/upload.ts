/** `actions/upload-artifact`. The agent stores each directory in `KRUNTIME_ARTIFACTS_DIR` when the step ends. */

import { copyFileSync, existsSync, mkdirSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { basename, dirname, join, normalize, relative } from "node:path";
import { maxRetentionDays } from "#api/artifacts/retention.ts";
import { checkArtifactName } from "#api/validation/paths.ts";
import { isInside } from "#util/paths.ts";
import { artifactId, nameTakenMessage } from "../../artifact-names.ts";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { parsePatterns, searchRoots } from "../../runner/glob-patterns.ts";
import { StepError } from "../../runner/step-error.ts";
import { setNameMustBeNew } from "../../runner/system/artifacts.ts";
import { glob } from "../../runner/system/glob.ts";
import { isFile } from "../files.ts";
import { booleanInput, choiceInput, requiredInput } from "../inputs.ts";

export const uploadArtifact: BuiltInAction = {
  async main(context) {
    const patterns = requiredInput(context, "path");
    const ifNone = choiceInput(context, "if-no-files-found", ["warn", "error", "ignore"]);
    // Versions 3.2 and 4.4 stopped uploading hidden files by default.
    const excludeHidden = !booleanInput(
      context,
      "include-hidden-files",
      /^v([12]|3\.[01]|4\.[0-3])\b/.test(context.ref),
    );
    const matches = glob(patterns, { ...context.directories, excludeHidden });
    const files = matches.map(({ path }) => path).filter(isFile);
    if (files.length === 0) {
      const message = `no files match the path "${patterns}", so no artifact was uploaded; a relative path starts in the job's directory, and not in the working-directory of any step`;
      if (ifNone === "error") throw new StepError(message);
      return ifNone === "warn" ? context.warning(message) : context.log(message);
    }

    const name = artifactName(context, files);
    const target = prepareTarget(context, name);
    setRetention(context, name);
    const root = rootOf(searchRoots(parsePatterns(patterns, context.directories)));
    for (const file of files) {
      const copy = join(target, relative(root, file));
      mkdirSync(dirname(copy), { recursive: true });
      copyFileSync(file, copy);
      const { atime, mtime } = statSync(file);
      utimesSync(copy, atime, mtime);
    }

    context.log(`Uploading the artifact "${name}" with ${files.length} ${files.length === 1 ? "file" : "files"}`);
    context.setOutput("artifact-id", artifactId(name));
  },
};

function artifactName(context: BuiltInContext, files: readonly string[]): string {
  const isArchive = booleanInput(context, "archive", true);
  if (!isArchive && files.length > 1) {
    throw new StepError(`"archive: false" requires a single file, but the path matches ${files.length} files.`);
  }

  const name = isArchive ? context.input("name") || "artifact" : basename(files[0] ?? "");
  const violation = checkArtifactName(name);
  if (violation !== undefined) throw new StepError(`invalid artifact name: ${violation.message}. ${violation.advice}`);
  return name;
}

/** Returns the directory to fill. Only the controller knows the uploads of other steps, so it checks the name again. */
function prepareTarget(context: BuiltInContext, name: string): string {
  const { KRUNTIME_ARTIFACTS_DIR: directory } = context.env();
  if (!directory) throw new StepError("the Runtime cannot store artifacts. Set spec.artifactStore in the Runtime.");

  const target = join(directory, name);
  const overwrite = booleanInput(context, "overwrite");
  if (existsSync(target) && !overwrite) throw new StepError(nameTakenMessage(name, "this step"));

  rmSync(target, { recursive: true, force: true });
  setNameMustBeNew(context.directories, name, !overwrite);
  return target;
}

/**
 * The agent offers the directory only if the Runtime has opted in, so that no workflow loses artifacts
 * unexpectedly.
 */
function setRetention(context: BuiltInContext, name: string): void {
  const { KRUNTIME_RETENTION_DIR: directory } = context.env();
  const text = context.input("retention-days");
  const days = Number(text);
  if (!directory) {
    if (days !== 0)
      context.warning(
        '"retention-days" is ignored, because the Runtime does not set spec.artifactStore.artifactRetention',
      );
    return;
  }

  if (!Number.isInteger(days) || days < 0 || days > maxRetentionDays)
    throw new StepError(
      `the input "retention-days" must be a whole number from 0 to ${maxRetentionDays}, not "${text}".`,
    );

  rmSync(join(directory, name), { force: true });
  // As on GitHub, 0 selects the default.
  if (days === 0) return;

  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, name), String(days));
}

/**
 * As on GitHub, paths in the artifact start from the directory that all patterns have in common before their first
 * wildcard.
 */
function rootOf(searchPaths: readonly string[]): string {
  let root = normalize(searchPaths[0] ?? "/");
  while (isFile(root) || !searchPaths.every((path) => isInside({ path: normalize(path), directory: root })))
    root = dirname(root);
  return root;
}
