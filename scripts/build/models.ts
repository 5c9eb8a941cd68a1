/**
 * Embeds the declarations of the built-in kinds in the compiled program. Otherwise, the local cluster reads them from a
 * 65 MB library.
 */
import type { Plugin } from "rolldown";
import { builtinKinds } from "#apiserver/kinds/builtin.ts";
import { createOpenApi } from "#apiserver/openapi/documents.ts";
import { clientLibraryModels } from "#apiserver/openapi/model-files.ts";
import { createModels } from "#apiserver/openapi/models.ts";

/** Returns every declaration that is reachable from the documents of the built-in kinds, by name. */
export function usedModels(): Readonly<Record<string, string>> {
  const source = clientLibraryModels();
  const used: Record<string, string> = {};
  const models = createModels((name) => {
    const text = source(name);
    if (text !== undefined) used[name] = text.slice(0, text.indexOf("static readonly mapping"));
    return text;
  });
  createOpenApi(builtinKinds(), models).index();
  return used;
}

/** Replaces the adapter that reads the library's files with the embedded declarations. */
export function embeddedModels(): Plugin {
  return {
    name: "embedded-models",
    load(id) {
      if (!id.endsWith("/apiserver/openapi/model-files.ts")) return undefined;
      return {
        code: `const models = ${JSON.stringify(usedModels())};\nexport const clientLibraryModels = () => (name) => models[name];\n`,
        moduleType: "js",
      };
    },
  };
}
