import type { InstallContext, Provided } from "../context.ts";

export async function provideNode(_: InstallContext): Promise<Provided | undefined> {
  return undefined;
}
