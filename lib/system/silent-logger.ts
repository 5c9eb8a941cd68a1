import type { Logger } from "./ports.ts";

const nothing = (): void => {};

/** A logger that discards everything, for tests and for callers that need no logs. */
export const silentLogger: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing };
