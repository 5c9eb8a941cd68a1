import type { BuiltInAction } from "../runner/built-in.ts";
import { type BuiltInName, builtinInfo } from "./catalog.ts";

/** Each action is loaded on demand, so that other steps start quickly. */
const loaders: Readonly<Partial<Record<BuiltInName, () => Promise<BuiltInAction>>>> = {
  "actions/checkout": async () => (await import("./checkout/checkout.ts")).checkout,
  "actions/upload-artifact": async () => (await import("./artifacts/upload.ts")).uploadArtifact,
  "actions/download-artifact": async () => (await import("./artifacts/download.ts")).downloadArtifact,
  "actions/cache": async () => (await import("./cache/cache.ts")).cache,
  "actions/cache/restore": async () => (await import("./cache/cache.ts")).cacheRestore,
  "actions/cache/save": async () => (await import("./cache/cache.ts")).cacheSave,
};

/** Returns the built-in replacement for an action such as `actions/cache/restore`, if there is one. */
export async function loadBuiltIn(name: string): Promise<BuiltInAction | undefined> {
  const info = builtinInfo(name);
  if (info === undefined) return undefined;
  const action = await loaders[info.name]?.();
  if (action === undefined) return undefined;
  return {
    ...action,
    main(context) {
      for (const { message } of info.warnings(context.inputs)) context.warning(message);
      return action.main(context);
    },
  };
}
