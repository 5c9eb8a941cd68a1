/**
 * The programs that run handlers. `worker.*` and the `web` files serve a Function, `items.*` serves a Batch, and both
 * share the rest.
 */
import { programs } from "./gen/programs.gen.ts";

export type WorkerProgram = "worker.py" | "worker.mjs" | "worker.sh";

/** Returns a program and the modules that it imports, by their paths in a directory. */
export function programFiles(
  directory: string,
  program: WorkerProgram | "items.py" | "items.mjs",
): Record<string, Buffer> {
  const extension = program.slice(program.indexOf("."));
  const isShared = (name: string) => name.endsWith(extension) && !/^(worker|items)\./.test(name);
  const isUsed = (name: string) => program.startsWith("worker.") || !/^(kruntimes_)?web/.test(name);
  const needed = Object.entries(programs).filter(([name]) => name === program || (isShared(name) && isUsed(name)));
  return Object.fromEntries(needed.map(([name, text]) => [`${directory}/${name}`, Buffer.from(text)]));
}
