import { runs } from "#api/resources.ts";
import { sessionTimeout } from "#sdk/sessions/timeout.ts";
import { inCluster } from "../cluster/context.ts";
import { bareName } from "../cluster/object-name.ts";
import { type ClusterFlags, withClusterOptions } from "../cluster/options.ts";
import { exitCodes } from "../exit-codes.ts";
import { type AddCommand, duration, withExamples } from "./command.ts";

const changes = [
  {
    verb: "extend",
    method: "extendTimeout",
    description: "Postpones the timeout of a session. A session without a timeout stays without one.",
    argument: "time to add, such as 30m",
    example: "Keep the session lab open for 30 minutes longer",
  },
  {
    verb: "set-timeout",
    method: "setTimeout",
    description: "Makes a session end after a duration from now, which can be earlier or later than before.",
    argument: "time until the session ends, such as 30m",
    example: "End the session lab in 30 minutes",
  },
] as const;

/** `krt session extend` and `krt session set-timeout` */
export const addSessionTimeout: AddCommand = (group, env, end) => {
  for (const { verb, method, description, argument, example } of changes) {
    const command = group
      .command(verb)
      .description(description)
      .argument("<NAME>", "name of the session")
      .argument("<DURATION>", argument, duration)
      .action(async (nameArgument: string, ms: number, flags: ClusterFlags) => {
        const { name, timeoutSeconds, expirationTime } = await inCluster(flags, env, (cluster) =>
          sessionTimeout(bareName(runs, nameArgument), cluster)[method](ms / 1000),
        );
        const when =
          expirationTime === undefined ? `${timeoutSeconds} seconds after it starts` : `at ${expirationTime}`;
        env.out.write(`session ${name} ${timeoutSeconds === undefined ? "has no timeout" : `ends ${when}`}\n`);
        end(exitCodes.succeeded);
      });
    withExamples(withClusterOptions(command), env, `session ${verb}`, [[example, `session ${verb} lab 30m`]]);
  }
};
