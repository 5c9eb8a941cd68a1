import type { BuiltInAction } from "../runner/built-in.ts";

/** The built-in actions by their lower-case names, without a version. Each is loaded on demand, so that other steps start quickly. */
const loaders: Readonly<Record<string, () => Promise<BuiltInAction>>> = {};

/** Returns the built-in replacement for an action such as `actions/cache/restore`, if there is one. */
export async function loadBuiltIn(name: string): Promise<BuiltInAction | undefined> {
  const key = name.toLowerCase();
  return Object.hasOwn(loaders, key) ? loaders[key]?.() : undefined;
}
