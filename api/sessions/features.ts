import { code } from "./code.ts";
import { commands } from "./commands.ts";
import { files } from "./files.ts";
import { processes } from "./processes.ts";
import { snapshots } from "./snapshots.ts";

/**
 * The features of the session protocol. Their operations, result fields, events and messages must have distinct names.
 */
export const sessionFeatures = [commands, processes, files, code, snapshots] as const;
