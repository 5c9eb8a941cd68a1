import { printable } from "#sdk/text.ts";
import { inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { exitCodes } from "../exit-codes.ts";
import { type AddCommand, withExamples } from "./command.ts";

/** `krt doctor` */
export const addDoctor: AddCommand = (parent, env, end) => {
  const command = parent
    .command("doctor")
    .summary("check an installation")
    .description(
      "Checks the kruntimes installation and its Runtimes, and suggests a fix for each problem. Also lists the stored Workflows and Actions that the release of this krt rejects. Checks all namespaces unless you specify one with -n. This command changes nothing.",
    )
    .action(async (flags: ClusterFlags) => {
      const { runChecks } = await import("../doctor/run-checks.ts");
      let isBroken = false;
      await inCluster(flags, env, async (cluster) => {
        for await (const { check, level, text, advice } of runChecks({
          ...cluster,
          version: env.version,
          only: flags.namespace,
        })) {
          isBroken ||= level === "BROKEN";
          env.out.write(
            `${level.padEnd(8)}${check}: ${printable(text)}\n${advice ? `        ${printable(advice)}\n` : ""}`,
          );
        }
      });
      end(isBroken ? exitCodes.failed : exitCodes.succeeded);
    });
  withExamples(withClusterOptions(command), env, "doctor", [
    ["Check the cluster after an installation or upgrade", "doctor"],
    ["Check the Runtimes and the Workflows of one namespace", "doctor -n my-team"],
  ]);
};
