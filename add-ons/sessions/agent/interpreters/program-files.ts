/**
 * Adapter that reads the programs of the interpreters. In the compiled agent, scripts/build/interpreters.ts embeds them
 * instead.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";

export const programPaths = {
  python: fileURLToPath(new URL("programs/interpreter.py", import.meta.url)),
  pythonLoader: fileURLToPath(new URL("programs/loader.py", import.meta.url)),
  javascript: fileURLToPath(new URL("programs/interpreter.cjs", import.meta.url)),
  acorn: createRequire(import.meta.url).resolve("acorn"),
};

export const readProgram = (name: keyof typeof programPaths): string => readFileSync(programPaths[name], "utf8");
