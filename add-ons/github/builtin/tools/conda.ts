/**
 * Installs a package and its libraries from conda-forge. micromamba resolves the dependencies and checks their
 * checksums.
 */
import { copyFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { parseJson } from "#util/json.ts";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { isFile, namesIn } from "../files.ts";
import { registryUrl } from "./download.ts";
import { checkExecutable, isMusl, which } from "./machine.ts";
import { installOnce } from "./tool-cache.ts";
import { UnavailableError } from "./unavailable-error.ts";
import { versionIn } from "./versions.ts";

const Name = z.string().regex(/^\w[\w.+!]*$/);
const Build = z.object({ version: Name, build: Name, build_number: z.number(), timestamp: z.number().catch(0) });
const Search = z.object({ result: z.object({ pkgs: z.array(Build) }) });

/** The machine's certificate authorities replace the package's, which would not include a company's proxy. */
const trustStores = {
  "ssl/cacert.pem": "/etc/ssl/certs/ca-certificates.crt",
  "lib/jvm/lib/security/cacerts": "/etc/ssl/certs/java/cacerts",
  "jre/lib/security/cacerts": "/etc/ssl/certs/java/cacerts",
};

interface CondaTool {
  /** The name in the tool cache. */
  readonly name: string;
  readonly executable: string;
  /** The arguments with which the executable prints its version. Defaults to `--version`. */
  readonly probe?: readonly string[];
  /** Changes the installation before other jobs can see it. */
  readonly complete?: (executable: string) => void;
}

export interface CondaRelease {
  /** A semantic version. */
  readonly version: string;
  /** Identifies the variant, such as `h1234567_0_cp313t`. */
  readonly build: string;
  /** Returns the path of the executable. */
  install(tool: CondaTool): Promise<string>;
}

/** Of the builds of one version, the latest comes first. */
export async function condaReleases(context: BuiltInContext, name: string): Promise<CondaRelease[]> {
  if (isMusl()) throw new UnavailableError("it is not installed, and the packages of conda-forge need glibc");
  if (which(context, "micromamba") === undefined)
    throw new UnavailableError("it is not installed, and downloading it requires micromamba on PATH");

  const found = Search.safeParse(jsonIn(await micromamba(context, ["search", "--json", name])));
  if (!found.success)
    throw new UnavailableError(`micromamba did not list the versions of ${name}. It must be version 2 or later`);

  const builds = found.data.result.pkgs.toSorted(
    (a, b) =>
      b.version.localeCompare(a.version, "en", { numeric: true }) ||
      b.build_number - a.build_number ||
      b.timestamp - a.timestamp,
  );
  return builds.flatMap(({ version: written, build }) => {
    const version = versionIn(written);
    if (version === undefined) return [];

    const install: CondaRelease["install"] = async ({ name: tool, executable, probe, complete }) => {
      const directory = await installOnce(context, tool, version, async (staging, target) => {
        await create(context, `${name}==${written}=${build}`, staging, target);
        await checkExecutable(context, join(staging, executable), probe);
        complete?.(join(staging, executable));
      });
      return join(directory, executable);
    };

    return { version, build, install };
  });
}

/** Packages contain the path of their installation, which must be the directory that `staging` will become. */
async function create(context: BuiltInContext, spec: string, staging: string, target: string): Promise<void> {
  // micromamba does not install into a directory that already exists.
  rmSync(staging, { recursive: true });
  const flags = ["--yes", "--no-pyc", "--skip-run-link-scripts", "--no-allow-softlinks"];
  try {
    await micromamba(context, ["create", ...flags, "--prefix", staging, "--relocate-prefix", target, spec]);
  } finally {
    // The archives and their unpacked files would count towards the job's disk limit.
    for (const name of namesIn(packagesOf(context)).filter((entry) => entry !== "cache"))
      rmSync(join(packagesOf(context), name), { recursive: true, force: true });
  }

  for (const [path, source] of Object.entries(trustStores)) {
    if (!isFile(source) || !isFile(join(staging, path))) continue;

    rmSync(join(staging, path));
    copyFileSync(source, join(staging, path));
  }
}

const rootOf = ({ directories }: BuiltInContext): string => join(directories.job, "micromamba");
const packagesOf = (context: BuiltInContext): string => join(rootOf(context), "pkgs");

function jsonIn(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return undefined;
  }
}

async function micromamba(context: BuiltInContext, args: readonly string[]): Promise<string> {
  const { RUNNER_CONDA_CHANNEL: mirror, ...inherited } = context.env();
  const { SSL_CERT_FILE, REQUESTS_CA_BUNDLE, CURL_CA_BUNDLE } = inherited;
  const env = {
    // The settings of the machine and of the project must not decide what other jobs find in the tool cache.
    ...Object.fromEntries(
      Object.keys(inherited).flatMap((name) => (/^(CONDA|MAMBA)/.test(name) ? [[name, undefined]] : [])),
    ),
    HOME: rootOf(context),
    MAMBA_ROOT_PREFIX: rootOf(context),
    CONDA_PKGS_DIRS: packagesOf(context),
    // The address can contain a password, which other jobs could read in a command line.
    CONDA_CHANNELS: mirror ? registryUrl(mirror, "RUNNER_CONDA_CHANNEL").href.slice(0, -1) : "conda-forge",
    MAMBA_SSL_VERIFY: [SSL_CERT_FILE, REQUESTS_CA_BUNDLE, CURL_CA_BUNDLE].find((file) => file && isFile(file)),
  };
  const { code, stdout, stderr } = await context.exec("micromamba", [...args, "--no-rc"], {
    cwd: "/",
    env,
    capture: true,
  });
  if (code === 0) return stdout;

  const output = `${stdout}${stderr}`.replace(/\/\/[^\s/]*@/g, "//").trim();
  context.log(output.slice(-4096));
  if (/sha256|checksum|incorrect download/i.test(output))
    throw new StepError(
      "a package was not installed, because its checksum is wrong or missing. Check RUNNER_CONDA_CHANNEL and the proxy.",
    );
  throw new UnavailableError(`micromamba could not get it from ${mirror ? "RUNNER_CONDA_CHANNEL" : "conda-forge"}`);
}
