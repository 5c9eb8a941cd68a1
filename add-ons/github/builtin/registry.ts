import { type BuiltInName, builtinInfo } from "#workflows/step-runner/built-in-actions.ts";
import type { BuiltInAction } from "../runner/built-in.ts";

/** Each action is loaded on demand, so that other steps start quickly. */
const loaders: Readonly<Record<BuiltInName, () => Promise<BuiltInAction>>> = {
  "actions/checkout": async () => (await import("./checkout/checkout.ts")).checkout,
  "actions/upload-artifact": async () => (await import("./artifacts/upload.ts")).uploadArtifact,
  "actions/download-artifact": async () => (await import("./artifacts/download.ts")).downloadArtifact,
  "actions/cache": async () => (await import("./cache/cache.ts")).cache,
  "actions/cache/restore": async () => (await import("./cache/cache.ts")).cacheRestore,
  "actions/cache/save": async () => (await import("./cache/cache.ts")).cacheSave,
  "actions/setup-node": async () => (await import("./setup/node.ts")).setupNode,
  "actions/setup-python": async () => (await import("./setup/python.ts")).setupPython,
  "actions/setup-go": async () => (await import("./setup/go.ts")).setupGo,
  "actions/setup-java": async () => (await import("./setup/java.ts")).setupJava,
  "ruby/setup-ruby": async () => (await import("./setup/ruby-php.ts")).setupRuby,
  "shivammathur/setup-php": async () => (await import("./setup/ruby-php.ts")).setupPhp,
  "dtolnay/rust-toolchain": async () => (await import("./setup/rust.ts")).dtolnayToolchain,
  "actions-rs/toolchain": async () => (await import("./setup/rust.ts")).actionsRsToolchain,
  "pnpm/action-setup": async () => (await import("./setup/pnpm.ts")).setupPnpm,
  "oven-sh/setup-bun": async () => (await import("./setup/bun-deno.ts")).setupBun,
  "denoland/setup-deno": async () => (await import("./setup/bun-deno.ts")).setupDeno,
  "astral-sh/setup-uv": async () => (await import("./setup/uv.ts")).setupUv,
};

/** Returns the built-in replacement for an action such as `actions/cache/restore`, if there is one. */
export async function loadBuiltIn(name: string): Promise<BuiltInAction | undefined> {
  const info = builtinInfo(name);
  if (info === undefined) return undefined;

  const action = await loaders[info.name]();
  return {
    ...action,
    main(context) {
      for (const { message } of info.warnings(context.inputs)) context.warning(message);
      return action.main(context);
    },
  };
}
