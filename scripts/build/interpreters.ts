/** Embeds the programs of the code interpreters in the compiled agent. */
import type { Plugin } from "rolldown";
import { programPaths, readProgram } from "#add-ons/sessions/agent/interpreters/program-files.ts";

/** Replaces the adapter that reads the files with their contents. */
export function embeddedInterpreters(): Plugin {
  return {
    name: "embedded-interpreters",
    load(id) {
      if (!id.endsWith("/interpreters/program-files.ts")) return undefined;

      const names = Object.keys(programPaths) as (keyof typeof programPaths)[];
      const programs = JSON.stringify(Object.fromEntries(names.map((name) => [name, readProgram(name)])));
      return {
        code: `const programs = ${programs};\nexport const readProgram = (name) => programs[name];\n`,
        moduleType: "js",
      };
    },
  };
}
