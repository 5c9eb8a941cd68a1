/** The actions that workflows use most, as scripts: what they do on a runner of GitHub, for a machine that is there already. */

import { download, upload } from "./scripts/artifacts.ts";
import { restore, save, saveRestored } from "./scripts/cache.ts";
import { checkout } from "./scripts/checkout.ts";
import { tool } from "./scripts/tool.ts";

/** A step in our words, without its name. */
export interface Scripted {
  readonly run: string;
  readonly env?: Readonly<Record<string, string>>;
  /** It needs the artifacts that its inputs name. */
  readonly downloads?: true;
  /** Runs at the end of the job, as the `post` of an action. */
  readonly after?: { readonly run: string; readonly env?: Readonly<Record<string, string>>; readonly if: string };
}

/** `with` of the step, translated. */
export type With = Readonly<Record<string, string>>;

const program =
  (name: string, input: string, flag = "--version") =>
  (given: With): Scripted => ({
    run: tool,
    env: {
      PROGRAM: name,
      VERSION_FLAG: flag,
      VERSION: given[input] ?? "",
      VERSION_FILE: given[`${input}-file`] ?? "",
    },
  });

const entryOf = ({ key = "", path = "" }: With) => ({ KEY: key.trim(), FILES: path });

const cached = (given: With, id: string): Pick<Scripted, "run"> & { env: Record<string, string> } => ({
  run: restore,
  env: {
    ...entryOf(given),
    RESTORE: given["restore-keys"] ?? "",
    MUST: given["fail-on-cache-miss"] ?? "",
    LOOK: given["lookup-only"] ?? "",
    ID: id,
  },
});

/** The actions that are built in, without their version. @param id of the step */
const builtIn: Readonly<Record<string, (given: With, id: string) => Scripted>> = {
  "actions/checkout": (given) => ({
    run: checkout,
    env: {
      TO: given.path ?? ".",
      REF: given.ref ?? "",
      REPOSITORY: given.repository ?? "",
      SUBMODULES: given.submodules ?? "",
    },
  }),
  "actions/upload-artifact": (given) => ({
    run: upload,
    env: {
      NAME: given.name ?? "artifact",
      FILES: given.path ?? "",
      IF_NONE: given["if-no-files-found"] ?? "warn",
      HIDDEN: given["include-hidden-files"] ?? "false",
    },
  }),
  "actions/download-artifact": (given) => ({
    run: download,
    downloads: true,
    env: {
      TO: given.path ?? ".",
      NAME: given.name ?? "",
      PATTERN: given.pattern ?? "",
      MERGE: given["merge-multiple"] ?? "",
    },
  }),
  "actions/cache": (given, id) => ({
    ...cached(given, id),
    after: { run: saveRestored, env: { FILES: given.path ?? "", ID: id }, if: "success()" },
  }),
  "actions/cache/restore": cached,
  "actions/cache/save": (given) => ({ run: save, env: entryOf(given) }),
  "actions/setup-node": program("node", "node-version"),
  "actions/setup-python": program("python3", "python-version"),
  "actions/setup-go": program("go", "go-version", "version"),
  "actions/setup-java": program("java", "java-version", "-version"),
  "ruby/setup-ruby": (given) => {
    const { run, env } = program("ruby", "ruby-version")(given);
    const gems = '[ "$GEMS" != true ] || { bundle config set --local path vendor/bundle; bundle install; }\n';
    return { run: run + gems, env: { ...env, GEMS: given["bundler-cache"] ?? "" } };
  },
  "dtolnay/rust-toolchain": program("cargo", "toolchain"),
  "actions-rs/toolchain": program("cargo", "toolchain"),
  "shivammathur/setup-php": program("php", "php-version"),
  "pnpm/action-setup": program("pnpm", "version"),
  "oven-sh/setup-bun": program("bun", "bun-version"),
  "denoland/setup-deno": program("deno", "deno-version"),
  "astral-sh/setup-uv": program("uv", "version"),
};

/** The script of an action that needs no source. @param uses with or without its version */
export function builtInOf(uses: string): (typeof builtIn)[string] | undefined {
  const name = uses.replace(/@.*$/, "");
  return Object.hasOwn(builtIn, name) ? builtIn[name] : undefined;
}

export const isBuiltIn = (uses: string): boolean => builtInOf(uses) !== undefined;

/** Inputs that only make an action quicker or smaller on GitHub, or ask for what is so anyway. */
const harmless =
  /^(fetch-depth|fetch-tags|persist-credentials|clean|show-progress|retention-days|compression-level|overwrite|cache|cache-dependency-path|check-latest|distribution|allow-prereleases|path|pattern|merge-multiple)$/;

/** Those of the inputs that the script of the action does not look at. */
export function ignoredInputs(uses: string, given: With): string[] {
  const read = new Set<PropertyKey>();
  builtInOf(uses)?.(new Proxy(given, { get: (target, name) => read.add(name) && Reflect.get(target, name) }), "");
  return Object.keys(given).filter((name) => !read.has(name) && !harmless.test(name));
}
