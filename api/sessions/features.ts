import { code } from "./code.ts";
import { commands } from "./commands.ts";
import { files } from "./files.ts";
import { snapshots } from "./snapshots.ts";

/** The features of the session protocol. Their operations, result fields, events and messages must have distinct names. */
export const sessionFeatures = [commands, files, code, snapshots] as const;
