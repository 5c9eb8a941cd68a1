import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { optionalProgram } from "#test/support/system-programs.ts";
import { emptyJobState } from "../job-state.ts";
import { type TestJob, testJob, writeFiles } from "../testing/job.ts";

/** Returns a job that has been set up on a machine whose home has the given files. `~` in a variable is that home. */
async function jobOn(
  files: Record<string, string> = {},
  variables: Record<string, string> = {},
  repository = "acme/shop",
) {
  const env: Record<string, string> = {};
  const job = testJob({ env, contexts: { github: { repository } } });
  const machine = `${job.root}/machine`;
  writeFiles(machine, files);
  for (const [name, value] of Object.entries({ RUNNER_USER_HOME: "~", PATH: "/usr/bin:/bin", ...variables }))
    env[name] = value.replace("~", machine);
  expect((await job.task({ phase: "setup" })).log).toBe("");
  return { ...job, machine };
}

const output = async (job: TestJob, run: string, env = {}) => (await job.step({ run, env })).log.trim();

test.each([
  ["acme/shop", "shop"],
  ["acme/..", "repository"],
])("the workspace of %s is two levels inside the job's directory", async (repository, name) => {
  const job = await jobOn({}, {}, repository);
  const workspace = `${job.workspace}/${name}/${name}`;
  const printed = await output(
    job,
    "echo $PWD $GITHUB_WORKSPACE $KRUNTIME_WORKSPACE ${{ github.workspace }} $RUNNER_WORKSPACE",
  );
  expect(printed.split(" ")).toEqual([workspace, workspace, workspace, workspace, `${job.workspace}/${name}`]);
});

test("a job that an earlier version set up keeps its workspace and its toolchain homes", async () => {
  const job = testJob({ files: { built: "kept" }, env: { CARGO_HOME: "/image/cargo" } });
  writeFiles(job.home, { ".github/state.json": JSON.stringify(emptyJobState()) });
  expect(await output(job, "echo $(cat built) $CARGO_HOME $PWD")).toBe(`kept /image/cargo ${job.workspace}`);
});

test("a local job that was set up before release 0.2.0 uses the user's Rust toolchains", async () => {
  const user = testJob({ files: { ".rustup/settings.toml": "" } }).workspace;
  const job = testJob({ env: { RUNNER_USER_HOME: user } });
  writeFiles(job.home, { ".github/state.json": JSON.stringify(emptyJobState()) });
  expect(await output(job, "echo $RUSTUP_HOME")).toBe(`${user}/.rustup`);
});

test.each([".local/bin", ".cargo/bin", ".gem/bin"])("a program in ~/%s is on PATH", async (directory) => {
  const job = await jobOn();
  writeFiles(job.home, { [`${directory}/tool`]: "#!/bin/sh\necho found" });
  expect(await output(job, "tool")).toBe("found");
});

test("the homes that an image sets move into the job with their settings, unless the Runtime shares them", async () => {
  const variables = { CARGO_HOME: "~/cargo", GOPATH: "/go", PIPX_HOME: "/opt/pipx", RUNNER_SHARED_HOMES: "PIPX_HOME" };
  const job = await jobOn({ "cargo/config.toml": "mirror" }, variables);
  expect(await output(job, "echo $CARGO_HOME $(cat $CARGO_HOME/config.toml) $GOPATH $PIPX_HOME")).toBe(
    `${job.home}/.cargo mirror ${job.home}/go /opt/pipx`,
  );
  expect(await output(job, "echo $GOPATH", { GOPATH: "/chosen" })).toBe("/chosen");
});

test("Maven and Gradle use the job's home, even if the workflow sets their options", async () => {
  const job = await jobOn({ ".m2/settings.xml": "mirror" });
  expect(
    await output(job, "echo $MAVEN_OPTS $GRADLE_USER_HOME $(cat ~/.m2/settings.xml)", { MAVEN_OPTS: "-Xmx1g" }),
  ).toBe(`-Duser.home=${job.home} -Xmx1g ${job.home}/.gradle mirror`);
});

test("the JVM keeps the executor's temporary directory, even if the workflow sets its options", async () => {
  const job = testJob({ env: { JAVA_TOOL_OPTIONS: '-Djava.io.tmpdir="/own" -Xmx1g' } });
  const { log } = await job.step({ run: "printenv JAVA_TOOL_OPTIONS", env: { JAVA_TOOL_OPTIONS: "-Xmx2g" } });
  expect(log.trim()).toBe('-Djava.io.tmpdir="/own" -Xmx2g');
});

test("an image's virtual environment stays unchanged, and its programs find the job's packages", async () => {
  const env = { PATH: "" };
  const job = testJob({ env });
  const image = `${job.root}/venv`;
  execFileSync("python3", ["-m", "venv", "--without-pip", image]);
  const install = (module: string) => `import site; open(site.getsitepackages()[0] + "/${module}.py", "w")`;
  execFileSync(`${image}/bin/python`, ["-c", install("of_image")]);
  writeFiles(image, { "bin/tool": `#!${image}/bin/python\nimport of_image, of_job; print(of_job.__file__)` });
  env.PATH = `${image}/bin:/usr/bin:/bin`;
  await job.task({ phase: "setup" });
  await job.step({ shell: "python", run: install("of_job") });
  expect(await output(job, "tool")).toContain(`${job.home}/.github/python/`);
});

const rustup = optionalProgram("rustup");

test.runIf(rustup)("rustup changes the default and the components only for the job", async () => {
  const host = `${process.arch === "x64" ? "x86_64" : "aarch64"}-unknown-linux-gnu`;
  const stable = `.rustup/toolchains/stable-${host}`;
  const parts = ["rustc", "rust-src"];
  const reference = (list: string, name: string) => `[[${list}]]\npkg = "${name}"\ntarget = "${host}"\n`;
  const target = (name: string) =>
    `[pkg.${name}]\nversion = "1"\n[pkg.${name}.target.${host}]\navailable = true\nurl = "file:///none"\nhash = ""\n`;
  const files = {
    ".rustup/settings.toml": 'version = "12"\n',
    [`${stable}/bin/rustc`]: '#!/bin/sh\necho rustc "$@"',
    [`${stable}/lib/rustlib/src/lib.rs`]: "source",
    [`${stable}/lib/rustlib/rust-installer-version`]: "3",
    [`${stable}/lib/rustlib/components`]: parts.map((name) => `${name}-${host}\n`).join(""),
    [`${stable}/lib/rustlib/manifest-rust-src-${host}`]: "file:lib/rustlib/src/lib.rs\n",
    [`${stable}/lib/rustlib/multirust-config.toml`]: `config_version = "1"\n${parts.map((name) => `${reference("components", name)}is_extension = false\n`).join("")}`,
    [`${stable}/lib/rustlib/multirust-channel-manifest.toml`]: [
      'manifest-version = "2"\ndate = "2024-01-01"\n',
      ...["rust", ...parts].map(target),
      ...parts.map((name) => reference(`pkg.rust.target.${host}.components`, name)),
    ].join(""),
  };
  const job = await jobOn(files, { RUSTUP_DIST_SERVER: "file:///none" });
  const { code, log } = await job.step({
    run: `${rustup} default stable; ${rustup} component remove rust-src; ${rustup} show home`,
  });
  expect([code, log.trim().split("\n").at(-1)], log).toEqual([0, `${job.home}/.rustup`]);
  expect(await output(job, `${rustup} run stable rustc a.rs; ${rustup} run stable rustc --sysroot=/own`)).toBe(
    `rustc --sysroot ${job.home}/${stable} a.rs\nrustc --sysroot=/own`,
  );
  expect(existsSync(`${job.home}/${stable}/lib/rustlib/src/lib.rs`)).toBe(false);
  for (const [name, content] of Object.entries(files))
    expect(readFileSync(`${job.machine}/${name}`, "utf8")).toBe(content);
});
