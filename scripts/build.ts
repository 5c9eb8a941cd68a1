/** Compiles the contents of the package and the platform image. `npm run build` writes `dist/app` and `dist/types`. */
import { fileURLToPath } from "node:url";
import { buildApp } from "./build/app.ts";
import { buildDeclarations } from "./build/declarations.ts";

const root = fileURLToPath(new URL("..", import.meta.url));
await Promise.all([buildApp(`${root}dist/app`), buildDeclarations(root, `${root}dist/types`)]);
