/** These tests run the real micromamba against a channel on a loopback port. */
import { hash } from "node:crypto";
import { symlinkSync } from "node:fs";
import { zstdCompressSync } from "node:zlib";
import { zipSync } from "fflate";
import { create } from "tar";
import { describe, expect, test } from "vitest";
import { optionalProgram } from "#test/support/system-programs.ts";
import { namesIn } from "../files.ts";
import { allowSubstitution, shell, type TestJob, temporaryDirectory, writeFiles } from "../testing/job.ts";
import { TestRegistry } from "../testing/registry.ts";
import { cpuName } from "./machine.ts";

const micromamba = optionalProgram("micromamba");
const subdir = `linux-${cpuName().replace("x86_64", "64")}`;
/** micromamba replaces this string with the directory of the installation. */
const prefix = "/placeholder/of/the/prefix";

interface Package {
  /** `NAME-VERSION-BUILD` */
  readonly id: string;
  readonly files: Record<string, string>;
  /** Overrides the package's entry in the channel's index. */
  readonly record?: object;
}

function archive(files: Record<string, string>): Uint8Array {
  const cwd = writeFiles(temporaryDirectory(), files);
  return zstdCompressSync(create({ cwd, sync: true }, Object.keys(files)).read() ?? Buffer.alloc(0));
}

async function jobWithChannel(packages: readonly Package[], env: Record<string, string> = {}): Promise<TestJob> {
  const registry = await TestRegistry.start();
  const records = packages.map(({ id, files, record }) => {
    const [name, version, build] = id.split("-");
    const index = { name, version, build, build_number: 0, depends: [], subdir };
    const paths = Object.entries(files).map(([path, text]) => ({
      _path: path,
      path_type: "hardlink",
      size_in_bytes: text.length,
      ...(text.includes(prefix) && { file_mode: "text", prefix_placeholder: prefix }),
    }));
    const info = {
      "info/index.json": JSON.stringify(index),
      "info/paths.json": JSON.stringify({ paths, paths_version: 1 }),
    };
    const content = zipSync({
      "metadata.json": Buffer.from('{"conda_pkg_format_version": 2}'),
      [`info-${id}.tar.zst`]: archive(info),
      [`pkg-${id}.tar.zst`]: archive(files),
    });
    registry.files.set(`/channel/${subdir}/${id}.conda`, content);
    return [`${id}.conda`, { ...index, size: content.length, sha256: hash("sha256", content), ...record }];
  });
  registry.files.set(
    `/channel/${subdir}/repodata.json`,
    JSON.stringify({ "packages.conda": Object.fromEntries(records) }),
  );
  registry.files.set("/channel/noarch/repodata.json", "{}");
  const job = registry.job({}, { RUNNER_CONDA_CHANNEL: `${registry.url}/channel`, ...env });
  symlinkSync(micromamba ?? "", `${job.env.PATH}/micromamba`);
  return job;
}

const jdk = (version: string, build = "0", record: object = {}): Package => ({
  id: `openjdk-${version}-${build}`,
  files: { "bin/java": `#!/bin/sh\necho ${version} ${build} in ${prefix}` },
  record,
});
const setupJava = (job: TestJob, version: string) =>
  job.uses("actions/setup-java@v4", { "java-version": version, distribution: "temurin" });

describe.runIf(micromamba && process.platform === "linux")(
  "downloads from a conda channel",
  { timeout: 60_000 },
  () => {
    test("setup-java installs the newest matching OpenJDK whose libraries the channel has", async () => {
      const library = { id: "zlib-1.0-0", files: { "lib/libz": "library" } };
      const wanted = jdk("6.0.10", "0", { depends: ["zlib"] });
      const incomplete = jdk("6.0.10", "1", { build_number: 1, depends: ["absent"] });
      const job = await jobWithChannel([
        jdk("6.0.9"),
        wanted,
        incomplete,
        jdk("6.0.11", "0_graalvm"),
        jdk("7.0.1"),
        library,
      ]);
      const { outputs, warnings } = await setupJava(job, "6");
      expect(job.run("java; echo $(< $JAVA_HOME/lib/libz)")).toBe(`6.0.10 0 in ${outputs.path}\nlibrary`);
      expect([outputs.version, warnings]).toEqual(["6.0.10", [expect.stringContaining("uses a JDK from conda-forge")]]);
      job.env.RUNNER_CONDA_CHANNEL = "none";
      expect((await setupJava(job, "1.6")).outputs.path).toBe(outputs.path);
      await expect(setupJava(job, "5")).rejects.toThrow("Java 5 is not available");
    });

    test("setup-python installs CPython, and not another build of the same version", async () => {
      const real = shell("/", "python3 -c 'import sys; print(sys.executable)'", process.env);
      const python = (build: string, build_number: number) => ({
        id: `python-3.1.4-${build}`,
        files: { "bin/python": `#!/bin/sh\nexec ${real} "$@"`, build },
        record: { build_number },
      });
      const pip = { id: "pip-1.0-0", files: { pip: "" } };
      const job = await jobWithChannel([python("0_cp31", 0), python("1_cp31t", 1), python("2_pypy", 2), pip]);
      await job.uses("actions/setup-python@v5", { "python-version": "3.1" });
      expect(job.run(`echo $(< ${job.directories.toolCache}/Python/3.1.4/${process.arch}/build)`)).toBe("0_cp31");
    });

    test.each([
      [{ sha256: "1".repeat(64) }, "its checksum is wrong"],
      [{ sha256: undefined }, "wrong or missing"],
    ])("a package with %j fails the step, even if substitution is allowed", async (record, error) => {
      const job = await jobWithChannel([jdk("6.0.1", "0", record)], allowSubstitution);
      await expect(setupJava(job, "6")).rejects.toThrow(error);
      expect(namesIn(`${job.directories.toolCache}/Java_conda-forge_jdk/6.0.1`)).toEqual([]);
    });
  },
);
