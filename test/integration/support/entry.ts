import { join } from "node:path";

/** The variable that names the directory of the compiled programs, if the test project compiles them. */
export const programsVariable = "KRT_TEST_PROGRAMS";

/** Returns a program's entry file, which is the compiled file if available, or else the source. */
export const programOf = (name: "krt" | "kruntimes"): string =>
  join(process.env[programsVariable] ?? join(import.meta.dirname, "../../.."), "bin", `${name}.mjs`);

/** Command of the components that test clusters start. */
export const componentEntry = (): readonly string[] => [process.execPath, programOf("kruntimes")];
