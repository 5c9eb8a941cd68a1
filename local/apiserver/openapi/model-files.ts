import { readFileSync } from "node:fs";
import { unlessErrno } from "#util/fallback.ts";
import type { ModelSource } from "./models.ts";

/** The declaration files of the installed client library. */
export function clientLibraryModels(): ModelSource {
  const entry = import.meta.resolve("@kubernetes/client-node");
  return (name) => {
    return unlessErrno(["ENOENT"], () => readFileSync(new URL(`gen/models/${name}.d.ts`, entry), "utf8"));
  };
}
