/** The actions that choose among the toolchains on the machine. */
import { expect, test } from "vitest";
import { allowSubstitution, shell, TestJob, temporaryDirectory, writeFiles } from "../testing/job.ts";
import { printing } from "../testing/registry.ts";
import { rustMinorAt } from "../tools/versions.ts";

/** Returns a job whose user has these files in the home directory, with `bin` as the only directory on `PATH`. */
function jobWith(files: Record<string, string>, env: Record<string, string> = allowSubstitution): TestJob {
  const home = writeFiles(temporaryDirectory(), files);
  return new TestJob({ PATH: `${home}/bin`, RUNNER_USER_HOME: home, ...env });
}

const go = (version: string) =>
  `#!/bin/sh\n[ "$1" = env ] && printf '%s\\n' ~/go ~/go/mod ~/cache || echo go version go${version}`;

test("setup-go selects the version in go.mod, and warns if it is missing", async () => {
  const job = jobWith({ "bin/go": go("1.3.1"), "sdk/go1.2.5/bin/go": go("1.2.5") }).write({ "go.mod": "go 1.2" });
  expect((await job.uses("actions/setup-go@v5", { "go-version": "1.1" })).warnings).toEqual([
    expect.stringMatching(/^Go 1.1 is not available.*The job uses Go 1.3.1 instead/),
  ]);
  expect((await job.uses("actions/setup-go@v5", { "go-version-file": "go.mod" })).warnings).toEqual([]);
  expect(job.run("go version")).toBe("go version go1.2.5");
});

test.each([
  ["7", "zulu", "zulu", []],
  ["1.7", "temurin", "temurin", []],
  ["7", "corretto", "temurin", [expect.stringContaining("The job uses a JDK from Eclipse Adoptium instead")]],
])("setup-java %s of the distribution %s selects %s", async (version, distribution, expected, warnings) => {
  const jdk = (name: string, release: string, vendor: string) => ({
    [`.sdkman/candidates/java/${name}/bin/java`]: printing(name),
    [`.sdkman/candidates/java/${name}/release`]: `JAVA_VERSION="${release}"\nIMPLEMENTOR="${vendor}"\n`,
  });
  const job = jobWith({
    ...jdk("zulu", "1.7.0_10", "Azul Systems, Inc."),
    ...jdk("temurin", "1.7.0_20", "Eclipse Adoptium"),
  });
  const step = await job.uses("actions/setup-java@v4", { "java-version": version, distribution });
  expect([job.run("echo $(java; $JAVA_HOME/bin/java)"), step.warnings]).toEqual([`${expected} ${expected}`, warnings]);
});

test("setup-ruby reads .ruby-version and installs gems, and JRuby does not silently become Ruby", async () => {
  const bin = ".rbenv/versions/3.2.1/bin";
  const files = { [`${bin}/ruby`]: printing("ruby 3.2.1"), [`${bin}/bundle`]: '#!/bin/sh\necho "$1" >> calls' };
  const job = jobWith(files).write({ ".ruby-version": "ruby-3.2.1", Gemfile: "" });
  expect((await job.uses("ruby/setup-ruby@v1", { "bundler-cache": "true" })).warnings).toEqual([]);
  expect(job.run("echo $(ruby) $(< calls)")).toBe("ruby 3.2.1 config lock install");
  const { warnings } = await job.uses("ruby/setup-ruby@v1", { "ruby-version": "jruby-3.2" });
  expect(warnings).toEqual([expect.stringContaining("Ruby jruby-3.2 is not available")]);
});

test("setup-php warns about another version and about extensions", async () => {
  const job = jobWith({ "bin/php": printing("PHP 8.2.7 (cli)") });
  const { warnings } = await job.uses("shivammathur/setup-php@v2", { "php-version": "5.6", extensions: "intl" });
  expect(warnings).toEqual([
    expect.stringContaining('"extensions"'),
    expect.stringContaining("uses PHP 8.2.7 instead"),
  ]);
});

const nightly = `1.${rustMinorAt(Date.now()) + 2}.0-nightly`;

/**
 * A rustup that can install only `beta`, and a `rustc` that runs the default toolchain. The installed `stable` is
 * outdated.
 */
function rustJob(env?: Record<string, string>): TestJob {
  const toolchain = (name: string, version: string) => ({
    [`.rustup/toolchains/${name}-host/bin/rustc`]: printing(`rustc ${version}`),
    [`.rustup/toolchains/${name}-host/lib/rustlib/components`]: "clippy-preview-host\n",
  });
  return jobWith(
    {
      ...toolchain("stable", "1.80.1"),
      ...toolchain("nightly-2020-01-01", "1.42.0-nightly"),
      ...toolchain("nightly", nightly),
      ".rustup/settings.toml": "stable-host",
      "bin/rustc":
        '#!/bin/bash\nexec "$RUSTUP_HOME/toolchains/$(/usr/bin/tail -1 "$RUSTUP_HOME/settings.toml")/bin/rustc"',
      "bin/rustup": `#!/bin/bash
      PATH=/usr/bin:/bin; cd "$RUSTUP_HOME"
      if [ "$1" = default ]; then echo "\${2%-host}-host" > settings.toml; exit; fi
      if [ "$3" != beta ]; then echo "error: no network: details" >&2; exit 1; fi
      mkdir -p toolchains/beta-host/bin; echo "echo rustc 1.81.0-beta" > toolchains/beta-host/bin/rustc; chmod -R +x toolchains/beta-host`,
    },
    env,
  );
}

test.each([
  ["nightly", { components: "clippy" }, nightly, undefined],
  ["master", { toolchain: "nightly-2020-01-01" }, "1.42.0-nightly", undefined],
  ["1.80", {}, "1.80.1", undefined],
  ["beta", {}, "1.81.0-beta", undefined],
  [
    "stable",
    {},
    "1.80.1",
    "stable Rust is outdated: rustup could not install it (no network). The job uses Rust 1.80.1",
  ],
  [
    "1.70.0",
    {},
    "1.80.1",
    "Rust 1.70.0 is not available: rustup could not install it (no network). The job uses Rust 1.80.1",
  ],
  ["nightly", { components: "miri", targets: "wasm32-wasip1" }, nightly, "lacks miri, wasm32-wasip1"],
])(
  "rust-toolchain@%s with %j selects %s without changing the user's toolchains",
  async (ref, inputs, version, warning) => {
    const job = rustJob();
    const { warnings } = await job.uses(`dtolnay/rust-toolchain@${ref}`, inputs);
    expect([job.run("rustc"), warnings]).toEqual([
      `rustc ${version}`,
      warning ? [expect.stringContaining(warning)] : [],
    ]);
    expect(shell(`${job.env.RUNNER_USER_HOME}/.rustup`, "ls toolchains | wc -l; cat settings.toml")).toBe(
      "3\nstable-host",
    );
  },
);

test("an outdated channel is updated", async () => {
  const job = rustJob({});
  writeFiles(`${job.env.RUNNER_USER_HOME}/.rustup/toolchains`, {
    "beta-host/bin/rustc": printing("rustc 1.2.0-beta"),
    "beta-host/lib/rustlib/components": "",
  });
  expect((await job.uses("dtolnay/rust-toolchain@beta")).warnings).toEqual([]);
  expect(job.run("rustc")).toBe("rustc 1.81.0-beta");
});

test("without rustup, an outdated stable Rust fails the step", async () => {
  const job = jobWith({ "bin/rustc": printing("rustc 1.63.0") }, {});
  await expect(job.uses("dtolnay/rust-toolchain@stable")).rejects.toThrow("stable Rust is outdated");
});

test("actions-rs/toolchain changes the default only on request", async () => {
  const job = rustJob();
  await job.uses("actions-rs/toolchain@v1", { toolchain: "nightly" });
  expect(job.run("rustc")).toBe("rustc 1.80.1");
  await job.uses("actions-rs/toolchain@v1", { toolchain: "nightly", default: "true" });
  expect(job.run("rustc")).toBe(`rustc ${nightly}`);
});

test("without rustup, nightly Rust becomes the machine's Rust with a warning", async () => {
  const { warnings } = await jobWith({ "bin/rustc": printing("rustc 1.63.0") }).uses("dtolnay/rust-toolchain@nightly");
  expect(warnings).toEqual([expect.stringMatching(/^Rust nightly is not available.*uses Rust 1.63.0 instead/)]);
});

test.each([
  [
    "actions/setup-go@v5",
    { "go-version": "1.1" },
    /^Go 1.1 is not available: GOPROXY.* To use Go \S+ instead, add --allow-tool/,
  ],
  ["actions/setup-go@v5", { architecture: "x86" }, /^Go for x86 is not available/],
  ["actions/setup-java@v4", { "java-version": "6" }, /^Java 6 is not available: .*requires micromamba/],
  ["actions/setup-java@v4", { "java-version": "7", distribution: "graalvm" }, /^the graalvm distribution of Java 7/],
  ["actions/setup-python@v5", { "python-version": "pypy2.1" }, /only CPython can be downloaded/],
  ["actions/setup-node@v4", { "node-version": "latest" }, /^Node.js latest is not available.* To use Node.js/],
  ["ruby/setup-ruby@v1", { "ruby-version": "2.1" }, /^Ruby 2.1 is not available/],
  ["shivammathur/setup-php@v2", { "php-version": "5.6" }, /^PHP 5.6 is not available/],
  ["dtolnay/rust-toolchain@nightly", {}, /^Rust nightly is not available/],
])("%s with %j fails instead of using another version", async (action, inputs, error) => {
  const programs = ["go", "node", "ruby", "php", "rustc", "java"].map((name) => [`bin/${name}`, printing("8.2.7")]);
  const job = jobWith(
    { ...Object.fromEntries(programs), release: 'JAVA_VERSION="7.0.1"' },
    { NPM_CONFIG_REGISTRY: "none" },
  );
  await expect(job.uses(action, inputs)).rejects.toThrow(error);
});

test.each([
  ["1.70.0", {}, "Rust 1.70.0 is not available: rustup could not install it (no network)"],
  ["nightly", { components: "miri" }, "Rust nightly lacks miri"],
  ["stable", {}, "the installed stable Rust is outdated"],
])("rust-toolchain@%s with %j fails if rustup cannot install it", async (ref, inputs, error) => {
  await expect(rustJob({}).uses(`dtolnay/rust-toolchain@${ref}`, inputs)).rejects.toThrow(error);
});

test("setup-node treats any check-latest other than true as false", async () => {
  const job = jobWith(
    { "bin/node": printing("v3.1.0"), "bin/npm": printing("1.0.0") },
    { NPM_CONFIG_REGISTRY: "none" },
  );
  const { outputs, warnings } = await job.uses("actions/setup-node@v4", {
    "node-version": "3",
    "check-latest": "sometimes",
  });
  expect([outputs["node-version"], warnings]).toEqual(["v3.1.0", []]);
});

test.each([
  ["v5", {}, "1.2.5", undefined, 0],
  ["v6", {}, "1.3.1", "local", 0],
  ["v6", { GOTOOLCHAIN: "local" }, "1.2.5", "local", 0],
  ["a".repeat(40), {}, "1.3.1", "local", 1],
])("setup-go@%s with %j selects %s from go.mod, and GOTOOLCHAIN is %s", async (ref, env, ...expected) => {
  const job = jobWith({ "bin/go": go("1.3.1"), "sdk/go1.2.5/bin/go": go("1.2.5") }, env);
  job.write({ "go.mod": "go 1.2\ntoolchain go1.3.1" });
  const { outputs, warnings } = await job.uses(`actions/setup-go@${ref}`, { "go-version-file": "go.mod" });
  expect([outputs["go-version"], job.env.GOTOOLCHAIN, warnings.length]).toEqual(expected);
  expect(job.run("echo ~/go/*")).toBe(`${job.directories.home}/go/bin`);
});

test.each([
  ["actions/setup-node@v4", { "node-version-file": "app/package.json" }, "Node.js 1.1"],
  ["denoland/setup-deno@v2", { "deno-version": "2", "deno-version-file": ".dvmrc" }, "Deno 1.2"],
  ["shivammathur/setup-php@v2", {}, "PHP 1.3"],
  ["dtolnay/rust-toolchain@master", { toolchain: "1.7" }, "Rust 1.70"],
])("%s with %j asks for %s", async (action, inputs, tool) => {
  const job = jobWith({}, { NPM_CONFIG_REGISTRY: "none" }).write({
    "app/package.json": '{"volta": {"extends": "../package.json"}}',
    "package.json": '{"volta": {"node": "1.1"}}',
    ".dvmrc": "1.2",
    "composer.json": '{"config": {"platform": {"php": "1.3.9"}}}',
  });
  await expect(job.uses(action, inputs)).rejects.toThrow(`${tool} is not available`);
});

test("setup-java adds its JDK before Maven's other toolchains, and keeps existing settings", async () => {
  const job = jobWith({ "bin/java": printing("7"), release: 'JAVA_VERSION="7.0.1"' });
  writeFiles(job.directories.home, {
    ".m2/settings.xml": "mirror",
    ".m2/toolchains.xml": "<toolchains><toolchain>other</toolchain></toolchains>",
  });
  await job.uses("actions/setup-java@v4", { "java-version": "7", distribution: "zulu" });
  expect(job.run("echo $(< ~/.m2/settings.xml) $(< ~/.m2/toolchains.xml)")).toMatch(
    new RegExp(`^mirror .*<version>7</version><vendor>zulu<.*<jdkHome>${job.env.JAVA_HOME}<.*>other<`),
  );
});

test("with a cache, setup-java makes the build tools use the job's home, and keeps the machine's settings", async () => {
  const files = { "bin/java": printing("7"), release: 'JAVA_VERSION="7.0.1"', ".m2/settings.xml": "mirror" };
  const variables = async (inputs: Record<string, string>, env: Record<string, string> = {}) => {
    const job = jobWith(files, env);
    await job.uses("actions/setup-java@v4", inputs);
    const printed = job.run('echo "$MAVEN_OPTS,$GRADLE_USER_HOME,$(< ~/.m2/settings.xml)"');
    return printed.replaceAll(job.directories.home, "~");
  };

  expect(await variables({ cache: "maven" }, { MAVEN_OPTS: "-Xmx1g" })).toBe("-Duser.home=~ -Xmx1g,~/.gradle,mirror");
  expect(await variables({ cache: "gradle" }, { GRADLE_USER_HOME: "/own" })).toBe("-Duser.home=~,/own,mirror");
  expect(await variables({})).toMatch(/^,,<settings>/);
});

test("setup-ruby freezes an existing lock file, and rejects a missing BUNDLE_GEMFILE", async () => {
  const job = jobWith({ "bin/ruby": printing("ruby 3.2.1"), "bin/bundle": '#!/bin/sh\necho "$*" >> calls' });
  const setUp = () => job.uses("ruby/setup-ruby@v1", { "bundler-cache": "true" });
  job.write({ "gems.rb": "", "gems.locked": "" });
  await setUp();
  expect(job.run("echo $(< calls)")).toMatch(/deployment true install$/);
  job.env.BUNDLE_GEMFILE = "missing";
  await expect(setUp()).rejects.toThrow('BUNDLE_GEMFILE names "missing"');
});
