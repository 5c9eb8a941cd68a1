import { isFromArchive } from "#api/archive-api.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { workflowRuns, workflows } from "#api/resources.ts";
import { workflowRunPhases } from "#api/workflow-phases.ts";
import { renderTree } from "#sdk/workflows/tree.ts";
import { readUsedRuns } from "#sdk/workflows/used-runs-watch.ts";
import { inCluster } from "../cluster/context.ts";
import { followWorkflowRun, orderOf } from "../cluster/follow-workflow.ts";
import { forEachName } from "../cluster/for-each-name.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { readFailureLines } from "../cluster/workflow-failures.ts";
import { readGateLines } from "../cluster/workflow-gates.ts";
import { exitCodes } from "../exit-codes.ts";
import { formatHelp, parseFormat } from "../output/format.ts";
import { type AddCommand, rejectUnknownCommands, withExamples } from "./command.ts";
import { getNamed } from "./get.ts";
import { parsePhases } from "./list-options.ts";
import { type ListFlags, showList } from "./show-list.ts";
import { addWorkflowActions } from "./workflow-act.ts";
import { addWorkflowArchive } from "./workflow-archive.ts";
import { addWorkflowImport } from "./workflow-import.ts";
import { addWorkflowLint } from "./workflow-lint.ts";
import { addWorkflowRun } from "./workflow-run.ts";
import { addWorkflowUsage } from "./workflow-usage.ts";

interface WorkflowListFlags extends ListFlags {
  readonly phase?: string;
  readonly workflow?: string;
  readonly templates?: true;
}

interface WatchFlags extends ClusterFlags {
  readonly output?: true;
}

/** `krt workflow` */
export const addWorkflow: AddCommand = (parent, env, end) => {
  const workflow = parent.command("workflow").alias("wf").description("run, watch and manage workflows");
  workflow.showHelpAfterError(`     See ${env.invokedAs} workflow --help.`);
  for (const add of [
    addWorkflowRun,
    addWorkflowLint,
    addWorkflowImport,
    addWorkflowList,
    addWorkflowGet,
    addWorkflowWatch,
    addWorkflowUsage,
    addWorkflowActions,
    addWorkflowArchive,
  ])
    add(workflow, env, end);
  rejectUnknownCommands(workflow, env, "workflow", elsewhere);
};

/** Subcommands that users commonly try, and what to use instead. */
const elsewhere: Readonly<Record<string, string>> = {
  logs: "Use `krt logs workflowrun/NAME`.",
  describe: "Use `krt workflow get NAME` or `kubectl describe workflowrun NAME`.",
  wait: "Use `krt workflow watch NAME`, which exits with the result of the run.",
  cancel: "Use `krt workflow stop NAME`, or `krt workflow terminate NAME` to skip cleanup jobs.",
  delete: "Use `kubectl delete workflowrun NAME`.",
  rerun: "Use `krt workflow retry NAME`.",
  view: "Use `krt workflow get NAME`.",
  status: "Use `krt workflow get NAME` for one run, or `krt workflow list` for all runs.",
  validate: "Use `krt workflow lint FILE`.",
};

const addWorkflowList: AddCommand = (parent, env, end) => {
  const command = parent
    .command("list")
    .alias("ls")
    .summary("list WorkflowRuns or Workflows")
    .description("Lists WorkflowRuns. With --templates, lists the Workflows that you can run.")
    .option("--templates", "list Workflows instead of WorkflowRuns")
    .option("-A, --all-namespaces", "list objects in all namespaces")
    .option("--phase <phases>", "only show runs in these phases, e.g. Running,Failed")
    .option("-w, --workflow <name>", "only show runs of this Workflow")
    .option("-l, --selector <labels>", "only show objects that match this label selector")
    .option("-o, --output <format>", formatHelp)
    .action(async (flags: WorkflowListFlags) => {
      const options = {
        format: parseFormat(flags.output),
        labelSelector: flags.selector,
        allNamespaces: flags.allNamespaces === true,
      };
      const keep = filterOf(flags);
      await inCluster(flags, env, (cluster) =>
        flags.templates
          ? showList(workflows, options, cluster)
          : showList(workflowRuns, { ...options, ...(keep && { keep }) }, cluster),
      );
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "workflow list", [
    ["List running workflows", "workflow list --phase Running"],
    ["List the Workflows that you can run", "workflow list --templates"],
  ]);
};

/** WorkflowRuns have no selectable fields, so these filters run on the client. */
function filterOf({ phase, workflow }: WorkflowListFlags): ((run: WorkflowRun) => boolean) | undefined {
  if (phase === undefined && workflow === undefined) return undefined;
  const phases = phase === undefined ? undefined : parsePhases(phase, workflowRunPhases);
  return ({ spec, status }) =>
    (phases?.includes(status?.phase ?? "Pending") ?? true) &&
    (workflow === undefined || spec.workflowRef?.name === workflow);
}

const addWorkflowGet: AddCommand = (parent, env, end) => {
  const command = parent
    .command("get")
    .summary("show WorkflowRuns as trees")
    .description(
      "Shows the jobs, steps, outputs and artifacts of WorkflowRuns, as a tree or in another output format. The waiting gates and the errors of the failed steps follow the tree.",
    )
    .argument("<NAME...>", "names of WorkflowRuns")
    .option("-o, --output <format>", formatHelp.replace("a table", "a tree"))
    .option("--expand", "show every successful instance of a matrix, instead of only their number")
    .action(async (names: string[], flags: WorkflowListFlags & { readonly expand?: true }) => {
      const format = parseFormat(flags.output);
      end(
        await inCluster(flags, env, (cluster) => {
          if (flags.output !== undefined) return getNamed(workflowRuns, names, format, cluster);
          return forEachName(workflowRuns, names, cluster, async (name) => {
            const run = await cluster.client.of(workflowRuns).get({ name, namespace: cluster.namespace });
            if (isFromArchive(run))
              env.err.write(`krt: showing the archived run ${run.metadata.name} with UID ${run.metadata.uid}\n`);
            const order = await orderOf(run, cluster);
            const used = await readUsedRuns(run, cluster);
            const options = { now: env.clock.now(), color: env.out.color, used, ...(order && { order }) };
            const lines = renderTree(run, { ...options, foldMatrices: flags.expand !== true });
            env.out.write(lines.map((line) => `${line}\n`).join(""));
            for (const read of [readGateLines, readFailureLines]) {
              const paragraph = await read({ run, used }, cluster);
              if (paragraph.length > 0) env.out.write(`\n${paragraph.join("\n")}\n`);
            }
            return undefined;
          });
        }),
      );
    });
  withExamples(withClusterOptions(command), env, "workflow get", [
    ["Show the status of a run", "workflow get ci-x7k2p"],
  ]);
};

const addWorkflowWatch: AddCommand = (parent, env, end) => {
  const command = parent
    .command("watch")
    .summary("watch a WorkflowRun until it finishes")
    .description("Shows a WorkflowRun as a tree that updates live, and exits with the result of the run.")
    .argument("<NAME>", "name of a WorkflowRun")
    .option("--output", "also show the output of the steps")
    .action(async (name: string, flags: WatchFlags) => {
      end(
        await inCluster(flags, env, (cluster) =>
          followWorkflowRun(bareName(workflowRuns, name), flags.output === true, false, cluster),
        ),
      );
    });
  withExamples(withClusterOptions(command), env, "workflow watch", [
    ["Watch a run until it finishes", "workflow watch ci-x7k2p"],
  ]);
};
