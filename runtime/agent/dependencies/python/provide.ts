import type { InstallContext, Provided } from "../context.ts";

export async function providePython(_: InstallContext): Promise<Provided | undefined> {
  return undefined;
}
