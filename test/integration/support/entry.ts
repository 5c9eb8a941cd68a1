import { join } from "node:path";

/** Variable with the directory of the compiled programs, where the project of a test has them made. */
export const programsVariable = "KRT_TEST_PROGRAMS";

/** The file that starts a program in a test: compiled where that was done, otherwise from the sources. */
export const programOf = (name: "krt" | "kruntimes"): string =>
  join(process.env[programsVariable] ?? join(import.meta.dirname, "../../.."), "bin", `${name}.mjs`);

/** Command of the components that test clusters start. */
export const componentEntry = (): readonly string[] => [process.execPath, programOf("kruntimes")];
