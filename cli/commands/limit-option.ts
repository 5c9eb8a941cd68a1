import { InvalidArgumentError, Option } from "commander";
import type { Limits } from "#api/kinds/limits.ts";
import { pairs } from "./command.ts";

export interface LimitFlags {
  readonly limit?: Limits;
}

/** The cluster checks the amounts. It would drop an unknown name, so the names are checked here. */
export const limitOption = (): Option =>
  new Option("--limit <name=amount>", "limit memory, disk or processes, e.g. memory=512Mi (repeatable)").argParser(
    (text, before: Record<string, string> | undefined) => {
      if (!/^(memory|disk|processes)(=|$)/.test(text)) throw new InvalidArgumentError("Use memory, disk or processes.");
      return pairs(text, before);
    },
  );
