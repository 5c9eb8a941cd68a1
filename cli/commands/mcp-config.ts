import { dirname, join } from "node:path";
import { formatDuration } from "#api/duration.ts";
import { inCluster } from "../cluster/context.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { CliError } from "../errors.ts";
import { exitCodes } from "../exit-codes.ts";
import { mcpOpenTimeoutMs, type OpenTimeoutFlags, withOpenTimeout } from "../sessions/opening.ts";
import { type AddCommand, withExamples } from "./command.ts";

interface Flags extends ClusterFlags, OpenTimeoutFlags {
  readonly runtime?: string;
  readonly isolated?: true;
  readonly http?: number;
}

/** `krt mcp config` */
export const addMcpConfig: AddCommand = (mcp, env, end) => {
  const command = mcp
    .command("config")
    .summary("print the configuration for an MCP client")
    .description(
      "Prints the JSON configuration that an MCP client needs to start this installation of krt. The configuration includes absolute paths, the context and the " +
        "namespace, so it does not depend on the client's working directory or environment. It contains no credentials.",
    )
    .option("-r, --runtime <name>", "Runtime that provides the sandbox (default: bash)")
    .option("--isolated", "use a fresh Pod for each sandbox, and delete it afterwards")
    .action(async (own: Flags) => {
      // Flags that come before the word "config" are parsed by "mcp".
      const flags = { ...mcp.opts<Flags & { readonly runtime: string }>(), ...own };
      if (flags.http !== undefined) {
        throw new CliError("--http does not apply to mcp config", {
          advice: `Run \`${env.invokedAs} mcp --http\`, and configure the client with the URL and the token that it prints.`,
        });
      }
      // Connecting checks the kubeconfig and sends nothing.
      const namespace = await inCluster(flags, env, async (cluster) => cluster.namespace);
      const { clusterSettings } = await import("../mcp/cluster-settings.ts");
      const settings = await clusterSettings(flags, env.variables);
      const [node, componentEntry = ""] = env.entry;
      const krt = join(dirname(componentEntry), "krt.mjs");
      const sandbox = ["--runtime", flags.runtime, ...(flags.isolated ? ["--isolated"] : [])];
      if (flags.openTimeout !== undefined) sandbox.push("--open-timeout", formatDuration(flags.openTimeout));
      const kruntimes = {
        command: node,
        args: [krt, "mcp", ...sandbox, ...settings.args, "--namespace", namespace],
        ...(Object.keys(settings.env).length > 0 && { env: settings.env }),
      };
      env.out.write(Buffer.from(`${JSON.stringify({ mcpServers: { kruntimes } }, null, 2)}\n`));
      for (const note of settings.notes) env.err.write(`Note: ${note}\n`);
      end(exitCodes.succeeded);
    });
  withExamples(withClusterOptions(withOpenTimeout(command, mcpOpenTimeoutMs)), env, "mcp config", [
    ["Print the configuration for the current context", "mcp config --runtime python"],
    ["Use another cluster, with a fresh Pod for each client", "mcp config --context staging -n agents --isolated"],
  ]);
};
