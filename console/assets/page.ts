import type { BuiltPage } from "./build-page.ts";

/**
 * Returns the files of the web page. In a checkout they are built from source at each start. `npm run build` replaces
 * this module with the prebuilt files.
 */
export async function page(): Promise<BuiltPage["files"]> {
  const { buildPage } = await import("./build-page.ts");
  return (await buildPage()).files;
}
