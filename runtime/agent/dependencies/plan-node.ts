/**
 * Plans the installation of JavaScript packages. npm does not read the lock files and registries of most other tools.
 */
import { parseJson } from "#util/json.ts";
import { at, type DependencyFiles, type FileName, InstallFailedError, type InstallPlan, parse } from "./files.ts";

interface Installer {
  readonly name: string;
  /** The package that npx runs if the image does not have the tool. */
  readonly release?: string;
  readonly install: readonly string[];
  /** The flags for an installation without and with the development dependencies. */
  readonly production: string;
  readonly development: readonly string[];
  /** The command that removes the development dependencies. The default is `install`. */
  readonly prune?: readonly string[];
}

const locks = [
  "npm-shrinkwrap.json",
  "package-lock.json",
  "pnpm-lock.yaml",
  "yarn.lock",
  "bun.lock",
  "bun.lockb",
] as const;
const installScripts = ["preinstall", "install", "postinstall", "prepublish", "preprepare", "prepare", "postprepare"];
/** A function has no use for Git hooks, and some of these tools fail outside a repository. */
const gitHookCommand = /(?<=^|&& ?|; ?)(npx )?(husky|lefthook|simple-git-hooks)( [\w ./-]*)?(?=$|&&|;)/g;

/** The setting for the default registry in the configuration of each tool, unless it is the public registry. */
const privateRegistry = /^[ \t]*"?registry"?[ \t=:]+(?!["']?https:\/\/registry\.(npmjs\.org|yarnpkg\.com))[^\s=:]/m;
const settings = [".npmrc", ".yarnrc", "bunfig.toml"] as const;
const registryVariables = [
  "npm_config_registry",
  "NPM_CONFIG_REGISTRY",
  "pnpm_config_registry",
  "PNPM_CONFIG_REGISTRY",
  "YARN_REGISTRY",
  "BUN_CONFIG_REGISTRY",
];

export function planNode(files: DependencyFiles): InstallPlan | undefined {
  const manifest = parse("package.json", files["package.json"] ?? "{}", parseJson);
  const has = (list: string) => Object.keys(at(manifest, list) ?? {}).length > 0;
  if (!["dependencies", "optionalDependencies", "peerDependencies", "workspaces"].some(has)) return undefined;
  const lock = locks.find((name) => files[name] !== undefined);
  const { name, release, install, production, development, prune = install } = installerOf(lock, files);
  const scripts = installScripts.flatMap((key) => {
    const script = at(manifest, "scripts", key);
    return typeof script === "string" ? [{ key, script, kept: script.replace(gitHookCommand, "true") }] : [];
  });
  const changed = scripts.filter(({ script, kept }) => kept !== script).map(({ key, kept }) => [key, kept]);
  const withoutHooks = {
    ...(manifest as object),
    scripts: { ...(at(manifest, "scripts") as object), ...Object.fromEntries(changed) },
  };
  // The packages in the folder can have such scripts too.
  const hasLocalPackages = has("workspaces") || /"(file:|workspace:|link:)/.test(files["package.json"] ?? "");
  const mayNeedDevelopment =
    hasLocalPackages || (has("devDependencies") && scripts.some(({ kept }) => kept !== "true"));
  // A Runtime's mirror of the public registry would override the project's registry. With a lock file, checksums detect
  // that.
  const overridesMirror = lock === undefined && settings.some((file) => privateRegistry.test(files[file] ?? ""));
  const prefix = overridesMirror ? ["env", ...registryVariables.flatMap((variable) => ["-u", variable])] : [];
  const plan: InstallPlan = {
    from: lock === undefined ? "package.json" : `package.json and ${lock}`,
    name,
    tool: [...prefix, name],
    args: [...install, production],
    write: changed.length === 0 ? {} : { "project/package.json": JSON.stringify(withoutHooks) },
    withoutTool: release
      ? `the Runtime's image does not have ${name}, and npx could not download it; add it to the image, or create a package-lock.json`
      : "the Runtime's image does not have npm; use an image that has it, such as node:24-slim",
    needsCopy: true,
    ...(mayNeedDevelopment && {
      retry: {
        note: "Installing again with the development dependencies, which a script in package.json may need.",
        steps: [
          [...install, ...development],
          [...prune, production, "--ignore-scripts"],
        ],
      },
    }),
  };
  if (release === undefined) return plan;
  return {
    ...plan,
    precondition: {
      command: [name, "--version"],
      fallbackPlan: () => ({ ...plan, tool: ["npx", "--yes", `--package=${release}`, "--", ...plan.tool] }),
    },
  };
}

function installerOf(lock: FileName | undefined, files: DependencyFiles): Installer {
  const setsRegistry = (file: FileName, ownLock?: FileName) =>
    (lock === undefined || lock === ownLock) && /registr|scopes/i.test(files[file] ?? "");
  const install = lock === undefined ? ["install"] : ["install", "--frozen-lockfile"];
  if (setsRegistry("pnpm-workspace.yaml")) {
    throw new InstallFailedError(
      "pnpm-workspace.yaml sets a registry, which some versions of pnpm ignore; include pnpm-lock.yaml",
    );
  }
  if (lock === "pnpm-lock.yaml") {
    // Without a terminal, pnpm cannot ask before it recreates node_modules.
    return {
      name: "pnpm",
      release: "pnpm@10",
      install: [...install, "--config.confirmModulesPurge=false"],
      production: "--prod",
      development: [],
    };
  }
  if (lock === "bun.lock" || lock === "bun.lockb" || setsRegistry("bunfig.toml")) {
    return { name: "bun", release: "bun@1", install, production: "--production", development: [] };
  }
  if (setsRegistry(".yarnrc.yml", "yarn.lock") || (lock === "yarn.lock" && /^__metadata:/m.test(files[lock] ?? ""))) {
    throw new InstallFailedError(
      "the project uses Yarn 2 or later, which is not supported; copy any registries from .yarnrc.yml to .npmrc, and create a package-lock.json",
    );
  }
  // `npm install` takes the versions and URLs from a yarn.lock of Yarn 1, but does not read .yarnrc.
  if (setsRegistry(".yarnrc", "yarn.lock")) {
    return {
      name: "yarn",
      release: "yarn@1",
      install,
      production: "--production",
      development: ["--production=false"],
    };
  }
  const quiet = ["--no-audit", "--no-fund", "--no-update-notifier"];
  return {
    name: "npm",
    install: [lock?.endsWith(".json") ? "ci" : "install", ...quiet],
    production: "--omit=dev",
    development: ["--include=dev"],
    prune: ["prune", ...quiet],
  };
}
