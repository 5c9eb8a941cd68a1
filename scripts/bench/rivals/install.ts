import { join } from "node:path";
import { cachedPython } from "#test/support/data-python.ts";

/** Installs a rival and the packages of examples/revenue into the user's cache, and returns the interpreter's path. */
export async function installRival(name: "prefect" | "dagster" | "metaflow"): Promise<string> {
  // The cached environments have no bytecode at first. Without it, every start would compile the rival again.
  delete process.env.PYTHONDONTWRITEBYTECODE;
  const pins = join(import.meta.dirname, `${name}-requirements.txt`);
  return join(await cachedPython(name, pins, [name, "pandas", "matplotlib"]), "python3");
}
