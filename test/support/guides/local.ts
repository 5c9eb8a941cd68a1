/** The commands and programs of the guides that work on a local cluster with the Runtimes `bash` and `python`. */
import type { BlockTest } from "./blocks.ts";
import { actions } from "./local/actions.ts";
import { archive } from "./local/archive.ts";
import { commandLine } from "./local/command-line.ts";
import { containment } from "./local/containment.ts";
import { design } from "./local/design.ts";
import { functions } from "./local/functions.ts";
import { sessionPorts, sessions } from "./local/sessions.ts";
import { workflows } from "./local/workflows.ts";
import { workspaces } from "./local/workspaces.ts";

export const localBlockTests: readonly BlockTest[] = [
  ...commandLine,
  ...actions,
  ...archive,
  ...containment,
  ...design,
  ...workflows,
  ...functions,
  ...sessions,
  ...sessionPorts,
  ...workspaces,
];
