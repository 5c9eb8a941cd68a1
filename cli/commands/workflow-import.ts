import { apiVersionOf } from "#kube/builtin.ts";
import type { Environment } from "../environment.ts";
import { type ExitCode, exitCodes } from "../exit-codes.ts";
import { type AddCommand, withExamples } from "./command.ts";

interface Flags {
  readonly namespace?: string;
}

/** `krt workflow import FILE...` */
export const addWorkflowImport: AddCommand = (parent, env, end) => {
  const command = parent
    .command("import")
    .summary("convert GitHub Actions workflows to Workflows")
    .description(
      "Converts GitHub Actions workflows to Workflow manifests that you can save and edit. Comments in the output describe any behavior that differs from " +
        "GitHub. You do not need to import a GitHub workflow to run it.",
    )
    .argument("<FILE...>", "files, directories or - for standard input")
    .option("-n, --namespace <name>", "namespace of the Workflows")
    .action(async (paths: string[], flags: Flags) => {
      end(await run(paths, flags, env));
    });
  withExamples(command, env, "workflow import", [
    ["Convert one file", "workflow import .github/workflows/ci.yml > ci.yaml"],
  ]);
};

async function run(paths: readonly string[], { namespace }: Flags, env: Environment): Promise<ExitCode> {
  const [{ parseFiles }, { formatProblem }, { stringify }] = await Promise.all([
    import("../manifests/read.ts"),
    import("../manifests/problem.ts"),
    import("yaml"),
  ]);
  const { manifests, problems, warnings } = await parseFiles(paths, namespace, env.files, "default", "kept");
  const notes = [...problems, ...warnings];
  const documents = manifests.map(({ file, resource, object }) => {
    const { namespace: objectNamespace, ...metadata } = object.metadata;
    const own = {
      apiVersion: apiVersionOf(resource),
      kind: resource.kind,
      ...object,
      metadata: { ...metadata, ...(namespace !== undefined && { namespace: objectNamespace }) },
    };
    const comments = notes.filter((note) => note.file === file).map((note) => `# ${formatProblem(note)}\n`);
    return `${comments.join("")}${stringify(own, { lineWidth: 0, aliasDuplicateObjects: false })}`;
  });
  env.out.write(documents.join("---\n"));
  for (const note of problems) env.err.write(`${formatProblem(note)}\n`);
  return problems.length > 0 ? exitCodes.usage : exitCodes.succeeded;
}
