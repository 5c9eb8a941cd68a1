import { addDown } from "../local/down.ts";
import { addPod } from "../local/pod.ts";
import { addReset } from "../local/reset.ts";
import { addRun as addLocalRun } from "../local/run.ts";
import { addStatus } from "../local/status.ts";
import { addUp } from "../local/up.ts";
import { type AddCommand, rejectUnknownCommands } from "./command.ts";

/** `krt local` */
export const addLocal: AddCommand = (parent, env, end) => {
  const local = parent.command("local").description("run and manage a local cluster, without Kubernetes");
  local.showHelpAfterError(`     See ${env.invokedAs} local --help.`);
  for (const add of [addLocalRun, addUp, addDown, addStatus, addPod, addReset]) add(local, env, end);
  rejectUnknownCommands(local, env, "local", {});
};
