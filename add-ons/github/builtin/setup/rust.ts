/** `dtolnay/rust-toolchain` and `actions-rs/toolchain`. */
import { mkdirSync } from "node:fs";
import { basename, dirname, join, normalize } from "node:path";
import { isInside } from "#util/paths.ts";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { machineRustupHome } from "../../runner/system/homes.ts";
import { createRustupHome } from "../../runner/system/rustup-home.ts";
import { isDirectory, readText } from "../files.ts";
import { booleanInput, choiceInput, exportDefaults, listInput } from "../inputs.ts";
import { captureOutput, run } from "../programs.ts";
import { findFiles, findInstalled, probe, which } from "../tools/machine.ts";
import { selectTool, substituteOrFail } from "../tools/select.ts";
import { rustMinorAt, rustToolchain, satisfies } from "../tools/versions.ts";

interface RustRequest {
  readonly toolchain: string;
  readonly components: readonly string[];
  readonly targets: readonly string[];
  readonly profile: string;
}

export const dtolnayToolchain: BuiltInAction = {
  async main(context) {
    const toolchain = rustToolchain(context.input("toolchain") || toolchainOfRef(context), Date.now());
    const name = await provide(context, readRequest(context, toolchain, "minimal"));
    if (name !== undefined) await run(context, "rustup", ["default", name], { capture: true });

    const details = await run(context, "rustc", [...(name ? [`+${name}`] : []), "--version", "--verbose"], {
      capture: true,
    });
    const field = (key: string) =>
      new RegExp(`^commit-${key}: ([\\w-]+)`, "m").exec(details)?.[1]?.replaceAll("-", "") ?? "";
    context.setOutput("cachekey", (field("date") + field("hash")).slice(0, 12));
    context.setOutput("name", name ?? toolchain);
    exportDefaults(context, {
      CARGO_HOME: join(context.directories.home, ".cargo"),
      CARGO_INCREMENTAL: "0",
      CARGO_TERM_COLOR: "always",
      // These versions would clone the index from GitHub, or have unreliable HTTP/2.
      ...(/^rustc 1\.6[89]\./.test(details) && { CARGO_REGISTRIES_CRATES_IO_PROTOCOL: "sparse" }),
      ...(/^rustc 1\.7[01]\./.test(details) && { CARGO_HTTP_MULTIPLEXING: "false" }),
    });
    if (/^rustc 1\.6[67]\./.test(details) && context.env().CARGO_REGISTRIES_CRATES_IO_PROTOCOL === "sparse")
      context.exportVariable("CARGO_REGISTRIES_CRATES_IO_PROTOCOL", "git");
  },
  hasTrustedOutputs: true,
};

export const actionsRsToolchain: BuiltInAction = {
  async main(context) {
    const toolchain =
      context.input("toolchain") || readText(join(context.directories.workspace, "rust-toolchain"))?.trim();
    if (!toolchain) throw new StepError('no Rust toolchain is specified. Set the input "toolchain".');

    const profile = choiceInput(context, "profile", ["default", "minimal", "complete"]);
    const name = await provide(context, readRequest(context, toolchain, profile));
    if (name && booleanInput(context, "default")) await run(context, "rustup", ["default", name]);
    if (name && booleanInput(context, "override")) await run(context, "rustup", ["override", "set", name]);

    for (const program of ["rustc", "cargo", "rustup"]) {
      const version = (await captureOutput(context, program, ["-V"]))?.replace(/^\S+ /, "") ?? "";
      context.setOutput(program, version);
      if (program === "rustc") context.setOutput("rustc_hash", /\((\w+) /.exec(version)?.[1] ?? "");
    }
  },
};

/** The action has a branch for each toolchain, such as `@nightly` and `@1.70.0`. */
function toolchainOfRef(context: BuiltInContext): string {
  if (/^(stable|beta|nightly|\d+\.\d+)/.test(context.ref)) return context.ref;
  if (/^(clippy|miri)$/.test(context.ref)) return "nightly";
  if (!/^[0-9a-f]{40}$/.test(context.ref))
    throw new StepError('no Rust toolchain is specified. Set the input "toolchain".');

  context.warning(
    `the toolchain of dtolnay/rust-toolchain@${context.ref} is not known, so the job uses stable. Set the input "toolchain".`,
  );
  return "stable";
}

function readRequest(context: BuiltInContext, toolchain: string, profile: string): RustRequest {
  const list = (name: string) => listInput(context, name, /[\s,]+/);
  const ofRef = { clippy: ["clippy"], miri: ["miri", "rust-src"] }[context.ref] ?? [];
  const request = {
    toolchain,
    profile,
    components: [...ofRef, ...list("components")],
    targets: [...list("targets"), ...list("target")],
  };
  const invalid = [toolchain, ...request.components, ...request.targets].find((name) => !/^\w[\w.-]*$/.test(name));
  if (invalid !== undefined)
    throw new StepError(`"${invalid}" is not a valid name for a Rust toolchain, component or target.`);
  return request;
}

/** Returns rustup's name for the toolchain, or undefined if the job has to use the default toolchain. */
async function provide(context: BuiltInContext, request: RustRequest): Promise<string | undefined> {
  const { toolchain } = request;
  context.addPath(join(context.env().CARGO_HOME ?? join(context.directories.home, ".cargo"), "bin"));
  if (which(context, "rustup") === undefined) {
    await useOnlyToolchain(context, request);
    return undefined;
  }

  const home = useJobRustupHome(context);
  const installed = await findToolchain(context, home, toolchain);
  const missing = installed === undefined ? [] : missingParts(installed.directory, request);
  if (installed !== undefined && missing.length === 0 && !isOutdated(toolchain, installed.version)) {
    context.log(`Using Rust ${installed.version}`);
    return basename(installed.directory);
  }

  const { code, stderr } = await context.exec("rustup", installArguments(request), { capture: true });
  context.log(stderr);
  if (code === 0) return toolchain;

  const reason = `rustup could not install it (${/^error: (.*?)(: | to '|$)/m.exec(stderr)?.[1]?.slice(0, 200) ?? `exit code ${code}`})`;
  const advice = "Check RUSTUP_DIST_SERVER, or install the toolchain on the machine.";
  if (installed !== undefined) {
    const [problem, substitute] =
      missing.length > 0
        ? [`Rust ${toolchain} lacks ${missing.join(", ")}`, "the incomplete toolchain"]
        : [`the installed ${toolchain} Rust is outdated`, `Rust ${installed.version}`];
    substituteOrFail(context, `${problem}: ${reason}.`, substitute, advice);
    return basename(installed.directory);
  }

  const [substitute] = await findInstalled(context, "rustc");
  if (substitute === undefined) throw new StepError(`Rust ${toolchain} is not available: ${reason}.`);

  substituteOrFail(context, `Rust ${toolchain} is not available: ${reason}.`, `Rust ${substitute.version}`, advice);
  return undefined;
}

function installArguments({ toolchain, components, targets, profile }: RustRequest): string[] {
  return [
    ...["toolchain", "install", toolchain, "--profile", profile, "--no-self-update"],
    ...components.flatMap((name) => ["--component", name]),
    ...targets.flatMap((name) => ["--target", name]),
    ...(toolchain === "nightly" && components.length > 0 ? ["--allow-downgrade"] : []),
  ];
}

/** A job of a GitHub workflow usually has this directory already, but a job of a native workflow does not. */
function useJobRustupHome(context: BuiltInContext): string {
  const current = machineRustupHome(context.env());
  const isOwn = [context.directories.home, context.directories.workspace].some((root) =>
    isInside({ path: normalize(current), directory: normalize(root) }),
  );
  const home = isOwn ? current : join(context.directories.home, ".rustup");
  createRustupHome(current, home);
  mkdirSync(home, { recursive: true });
  context.exportVariable("RUSTUP_HOME", home);
  return home;
}

/** A channel is found by its name. A version is also found under another name, such as 1.80 as `stable`. */
async function findToolchain(context: BuiltInContext, home: string, toolchain: string) {
  for (const rustc of findFiles(context, [`${home}/toolchains/*/bin/rustc`])) {
    const directory = dirname(dirname(rustc));
    const isNamed = `${basename(directory)}-`
      .replace(/-(?=\d{4}-)/, "@")
      .startsWith(`${toolchain.replace(/-(?=\d{4}-)/, "@")}-`);
    if (!isNamed && !/^\d/.test(toolchain)) continue;

    const version = (await probe(context, rustc))?.version;
    if (version !== undefined && (isNamed || satisfies(version, toolchain))) return { directory, version };
  }

  return undefined;
}

function missingParts(directory: string, { components, targets }: RustRequest): string[] {
  const present = (readText(join(directory, "lib/rustlib/components")) ?? "").split("\n");
  return [
    ...components.filter((name) => !present.some((entry) => `${entry}-`.startsWith(`${name}-`))),
    ...targets.filter((name) => !isDirectory(join(directory, "lib/rustlib", name))),
  ];
}

/** GitHub updates a channel in every job. A week of slack covers the days around a release date. */
function isOutdated(toolchain: string, version: string): boolean {
  const ahead = ["stable", "beta", "nightly"].indexOf(toolchain);
  return ahead >= 0 && Number(version.split(".")[1]) < rustMinorAt(Date.now() - 7 * 86_400_000) + ahead;
}

/** Without rustup, the machine has one toolchain at most. */
async function useOnlyToolchain(context: BuiltInContext, request: RustRequest): Promise<void> {
  const { toolchain } = request;
  const { version } = await selectTool(context, {
    name: "Rust",
    requested: toolchain,
    installed: await findInstalled(context, "rustc"),
    accepts: ({ version }) => version.includes(`-${toolchain}`) || satisfies(version, toolchain.replace("stable", "*")),
    advice: "Install rustup, or use a Runtime whose image has it.",
  });
  // selectTool has already reported a toolchain of another channel.
  if (version.includes("-") === (toolchain !== "stable") && isOutdated(toolchain, version))
    substituteOrFail(context, `the installed ${toolchain} Rust is outdated.`, `Rust ${version}`, "Install rustup.");

  const missing = missingParts((await captureOutput(context, "rustc", ["--print", "sysroot"])) ?? "/", request);
  if (missing.length > 0)
    context.warning(`Rust ${version} might lack ${missing.join(", ")}, and the machine has no rustup.`);
}
