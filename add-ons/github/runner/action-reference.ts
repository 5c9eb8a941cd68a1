/** The `uses` of a step. */
import { StepError } from "./step-error.ts";

export type ActionReference =
  /** `./path` is relative to the workspace, and `$/path` to the repository of the file that contains the step. */
  | { readonly kind: "workspace" | "same-repository"; readonly path: string }
  | { readonly kind: "remote"; readonly repository: string; readonly path: string; readonly ref: string };

export const containerAction = (uses: string): StepError =>
  new StepError(
    `${uses} is a container action, which kruntimes cannot run. Replace it with a script, or skip the step with if.`,
  );

export function parseActionReference(uses: string): ActionReference {
  if (uses.startsWith("docker://")) throw containerAction(uses);
  if (uses.startsWith("./")) return { kind: "workspace", path: uses };

  const [, repository, path = "", ref] = /^([\w.-]+\/[\w.-]+)(?:\/([^@]*))?@([^\s-]\S*)$/.exec(uses) ?? [];
  if (!uses.split(/[/@]/).includes("..")) {
    if (uses.startsWith("$/")) return { kind: "same-repository", path: uses.slice(2) };
    if (repository !== undefined && ref !== undefined) return { kind: "remote", repository, path, ref };
  }

  throw new StepError(
    `"${uses}" is not a valid action. Use OWNER/REPOSITORY@REF, OWNER/REPOSITORY/PATH@REF, ./PATH or $/PATH.`,
  );
}
