/** Downloads Go from a module proxy, where each release is a version of the module `golang.org/toolchain`. */
import { hash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { type UnzipFileInfo, unzipSync } from "fflate";
import semver from "semver";
import { isInside } from "#util/paths.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { downloadFrom, registryUrl } from "./download.ts";
import { goChecksum } from "./go-checksums.ts";
import { checkExecutable } from "./machine.ts";
import type { Release } from "./select.ts";
import { installOnce } from "./tool-cache.ts";
import { UnavailableError } from "./unavailable-error.ts";
import { versionIn } from "./versions.ts";

const module = "golang.org/toolchain";
const platform = `${process.platform}-${process.arch === "x64" ? "amd64" : process.arch}`;
const maxUnpackedMiB = 2048;
/** Unpacking all files at once would need several hundred MiB of memory. */
const filesPerBatch = 500;

/** Uses the first proxy in `GOPROXY` that has the module. */
export async function goReleases(context: BuiltInContext, range: string): Promise<Release[]> {
  const entries = (context.env().GOPROXY || "https://proxy.golang.org").split(/\s*[,|]\s*/).filter(Boolean);
  let failure: unknown = new UnavailableError("GOPROXY does not name a module proxy");
  for (const entry of entries) {
    if (entry === "off" || entry === "direct") break;

    try {
      return await fetchReleases(context, registryUrl(entry.replace(/^(?!\w+:\/\/)/, "https://"), "GOPROXY"), range);
    } catch (error) {
      if (!(error instanceof UnavailableError)) throw error;

      failure = error;
    }
  }

  throw failure;
}

async function fetchReleases(context: BuiltInContext, proxy: URL, range: string): Promise<Release[]> {
  const list = (await downloadFrom(context, proxy, `${module}/@v/list`)).toString();
  const listed = [...list.matchAll(new RegExp(`^v0\\.0\\.1-go([\\w.]+)\\.${platform}$`, "gm"))].map(
    ([, name = ""]) => name,
  );
  // A proxy might list only the versions that it has already served.
  const exact = semver
    .valid(range)
    ?.replace(/\.0-(rc|beta)\./, "$1")
    .replace(/^(1\.(1?\d|20))\.0$/, "$1");
  return [...listed, ...(exact ? [exact] : [])].flatMap((name) => {
    const version = versionIn(name);
    if (version === undefined) return [];

    const install = async () => {
      const directory = await installOnce(context, "go", version, async (staging) => {
        await unpack(context, proxy, `v0.0.1-go${name}.${platform}`, staging);
        await checkExecutable(context, join(staging, "bin/go"), ["version"]);
      });
      return { version, path: join(directory, "bin/go") };
    };

    return { version, install };
  });
}

async function unpack(context: BuiltInContext, proxy: URL, version: string, directory: string): Promise<void> {
  const archive = await downloadFrom(context, proxy, `${module}/@v/${version}.zip`);
  const expected = await goChecksum(context, proxy, module, version);
  const reject = (reason: string) =>
    new StepError(`${module} ${version} was not installed, because ${reason}. Check the module proxy in GOPROXY.`);
  const unzip = (filter: (file: UnzipFileInfo) => boolean) => {
    try {
      return Object.entries(unzipSync(archive, { filter }));
    } catch {
      throw reject("it is not a valid ZIP file");
    }
  };

  const listed: UnzipFileInfo[] = [];
  unzip((file) => listed.push(file) < 0);
  if (listed.reduce((sum, { originalSize }) => sum + originalSize, 0) > maxUnpackedMiB * 2 ** 20)
    throw reject(`its files are larger than ${maxUnpackedMiB} MiB`);

  const names = listed
    .map(({ name }) => Buffer.from(name))
    .sort(Buffer.compare)
    .map(String);
  const hashes = new Map<string, string>();
  const prefix = `${module}@${version}/`;
  for (let start = 0; start < names.length; start += filesPerBatch) {
    const batch = new Set(names.slice(start, start + filesPerBatch));
    for (const [name, content] of unzip((file) => batch.has(file.name))) {
      // A module cannot contain other modules, so their go.mod files have another name in the archive.
      const relative = name.slice(prefix.length).replace(/\/_go\.mod$/, "/go.mod");
      const path = join(directory, relative);
      if (!name.startsWith(prefix) || !isInside({ path, directory: normalize(directory) }))
        throw reject("it has a file outside the module");

      hashes.set(name, hash("sha256", content));
      if (name.endsWith("/")) continue;

      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, content, { mode: /^(bin|pkg\/tool)\/|^(lib|misc)\/.*_exec$/.test(relative) ? 0o755 : 0o644 });
    }
  }

  const actual = `h1:${hash("sha256", names.map((name) => `${hashes.get(name)}  ${name}\n`).join(""), "base64")}`;
  if (actual !== expected) throw reject(`its checksum is ${actual} instead of ${expected}`);
}
