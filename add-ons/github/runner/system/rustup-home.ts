/**
 * Gives a job a `RUSTUP_HOME` with the machine's toolchains, which `rustup default`, `rustup update` and
 * `rustup target add` can change without changing the machine. A copy would take seconds, so each file is a link.
 * rustup replaces such a link instead of following it.
 */
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { shellQuote } from "#util/shell-quote.ts";

/**
 * rustup edits the lists in `lib/rustlib` in place. `cargo-clippy` starts the compiler that is next to its own resolved
 * path.
 */
const copied = /\/(lib\/rustlib\/[^/]+|bin\/cargo-clippy)$/;
/** The documentation has tens of thousands of files, and rustup only ever replaces it as a whole. */
const linkedWhole = /\/share\/doc\/rust\/html$/;

/** Does nothing if the job already has the directory, or if the machine has no rustup. */
export function createRustupHome(original: string, home: string): void {
  if (existsSync(home) || !existsSync(`${original}/settings.toml`)) return;

  mkdirSync(`${home}/toolchains`, { recursive: true });
  // An update of rustup itself would replace the machine's program.
  const settings = readFileSync(`${original}/settings.toml`, "utf8").replace(/^auto_self_update\b.*\n?/m, "");
  writeFileSync(`${home}/settings.toml`, `auto_self_update = "disable"\n${settings}`);
  for (const name of existsSync(`${original}/toolchains`) ? readdirSync(`${original}/toolchains`) : []) {
    const source = `${original}/toolchains/${name}`;
    const target = `${home}/toolchains/${name}`;
    // rustup never changes a custom toolchain, which can be a large build directory.
    if (existsSync(`${source}/lib/rustlib/components`)) linkToolchain(source, target);
    else symlinkSync(source, target);
  }
}

/**
 * A linked compiler would look for targets in the machine's toolchain, so a script passes the job's toolchain as its
 * sysroot.
 */
function linkToolchain(source: string, target: string): void {
  linkFiles(source, target);
  const option = `case " $* " in *" --sysroot"[=\\ ]*) ;; *) set -- --sysroot ${shellQuote(target)} "$@" ;; esac`;
  const setups = {
    rustc: option,
    rustdoc: option,
    "clippy-driver": `[ -n "$SYSROOT" ] || export SYSROOT=${shellQuote(target)}`,
  };
  for (const [name, setup] of Object.entries(setups)) {
    const path = `${target}/bin/${name}`;
    if (!existsSync(path)) continue;

    rmSync(path);
    writeFileSync(path, `#!/bin/sh\n${setup}\nexec ${shellQuote(`${source}/bin/${name}`)} "$@"\n`, { mode: 0o755 });
  }
}

function linkFiles(source: string, target: string): void {
  mkdirSync(target);
  for (const entry of readdirSync(source, { withFileTypes: true })) {
    const from = `${source}/${entry.name}`;
    const to = `${target}/${entry.name}`;
    if (entry.isDirectory() && !linkedWhole.test(from)) linkFiles(from, to);
    else if (entry.isFile() && copied.test(from)) copyFileSync(from, to);
    else symlinkSync(from, to);
  }
}
