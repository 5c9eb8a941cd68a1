import { randomUUID } from "node:crypto";
import type { Random } from "./ports.ts";

/** Real chance. */
export const systemRandom: Random = {
  next: () => Math.random(),
  uuid: () => randomUUID(),
};
