/** Decides how to install a project's dependencies, from the files at the root of its source. This module is pure. */
import type { DependencyFiles, InstallPlan, Language } from "./files.ts";
import { withPipConfig } from "./pip-config.ts";
import { planNode } from "./plan-node.ts";
import { planPython } from "./plan-python.ts";

export { type DependencyFiles, InstallFailedError, type Language } from "./files.ts";

/**
 * @param directory the directory that receives the installation
 * @returns undefined if there is nothing to install
 * @throws InstallFailedError if a file is invalid, or needs an installer that is not supported
 */
export function planInstall(language: Language, files: DependencyFiles, directory: string): InstallPlan | undefined {
  if (language === "node") return planNode(files);
  const plan = planPython(files, directory);
  return plan && withPipConfig(plan, files);
}
