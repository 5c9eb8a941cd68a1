/** `actions/setup-java`. */
import { realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { createJvmHomes } from "../../runner/system/homes.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import { readText } from "../files.ts";
import { booleanInput, choiceInput } from "../inputs.ts";
import { condaReleases } from "../tools/conda.ts";
import { findFiles, type Installation, which } from "../tools/machine.ts";
import { type Release, requestedVersion, selectTool, substituteOrFail } from "../tools/select.ts";
import { UnavailableError } from "../tools/unavailable-error.ts";
import { satisfies, versionIn } from "../tools/versions.ts";
import { addMavenToolchain, writeMavenSettings } from "./maven.ts";

const locations = [
  "TOOLS/Java_*/*/*/bin/java",
  "/usr/lib/jvm/*/bin/java",
  "/opt/java/*/bin/java",
  "~/.sdkman/candidates/java/*/bin/java",
  "/Library/Java/JavaVirtualMachines/*/Contents/Home/bin/java",
];

/** How a JDK's `release` file identifies the distributions that it does not call by their name. */
const vendors: Readonly<Record<string, string>> = {
  temurin: "adoptium",
  adopt: "adopt",
  "adopt-hotspot": "adopt",
  zulu: "azul",
  corretto: "amazon",
  liberica: "bellsoft",
  semeru: "ibm",
  "adopt-openj9": "openj9",
  "graalvm-community": "graalvm",
  sapmachine: "sap",
};

/** These distributions have another virtual machine. All others are builds of OpenJDK, which can replace each other. */
const otherJvms = /graalvm|semeru|openj9/;

const dependencyCaches = {
  maven: {
    directories: [".m2/repository", ".m2/wrapper/dists"],
    files: ["**/pom.xml", "**/.mvn/wrapper/maven-wrapper.properties", "**/.mvn/extensions.xml"],
  },
  gradle: {
    directories: [".gradle/caches", ".gradle/wrapper"],
    files: [
      "**/*.gradle*",
      "**/gradle*.properties",
      "**/*.versions.toml",
      "**/versions.properties",
      "buildSrc/**/*.kt",
    ],
  },
  sbt: {
    directories: [".ivy2/cache", ".sbt", ".cache/coursier"],
    files: ["**/*.sbt", "**/project/build.properties", "**/project/*.scala"],
  },
};

interface Jdk extends Installation {
  readonly home: string;
  readonly vendor: string;
  readonly isRequestedDistribution: boolean;
}

export const setupJava: BuiltInAction = {
  async main(context) {
    const manager = choiceInput(context, "cache", ["", "maven", "gradle", "sbt"]);
    const distribution = context.input("distribution").toLowerCase();
    if (!/^[\w-]*$/.test(distribution)) {
      throw new StepError(`the input "distribution" cannot be "${distribution}". Use a name such as temurin.`);
    }

    // The JVM ignores HOME, so the build tools would otherwise download into a directory that is not cached.
    const homes = manager === "" ? {} : createJvmHomes(context.directories, context.env());
    for (const [name, value] of Object.entries(homes)) context.exportVariable(name, value);
    const installed = findJdks(context, distribution);
    // With several versions, the last one becomes the default.
    for (const requested of requestedVersion(context, "java").split(/\s*\n\s*/)) {
      const range = requested.replace(/^[a-z][\w-]*?-(?=\d)/i, "").replace(/^1\.(?=[5-8]\b)/, "");
      const fits = (jdk: Jdk) => satisfies(jdk.version, range);
      const hasExact = installed.some((jdk) => fits(jdk) && jdk.isRequestedDistribution);
      const accepts = (jdk: Jdk) => fits(jdk) && (jdk.isRequestedDistribution || !hasExact);
      const jdk = await selectTool(context, {
        name: "Java",
        requested,
        range,
        installed,
        accepts,
        releases: () => releases(context, distribution),
        resolve: booleanInput(context, "check-latest") && requested !== "" ? "highest" : undefined,
      });
      if (!jdk.isRequestedDistribution) {
        const problem = `the ${distribution} distribution of Java ${requested} is not installed.`;
        const substitute = `a JDK from ${jdk.vendor}`;
        if (otherJvms.test(distribution))
          substituteOrFail(context, problem, substitute, "Install it, or use a Runtime whose image has it.");
        else context.warning(`${problem} The job uses ${substitute} instead.`);
      }

      context.addPath(dirname(jdk.path));
      context.exportVariable("JAVA_HOME", jdk.home);
      context.exportVariable(`JAVA_HOME_${jdk.version.split(".")[0]}_${process.arch.toUpperCase()}`, jdk.home);
      if (distribution.startsWith("graalvm") && jdk.isRequestedDistribution)
        context.exportVariable("GRAALVM_HOME", jdk.home);

      addMavenToolchain(context, /^\d/.test(requested) ? requested : jdk.version, distribution, jdk.home);
      context.setOutput("path", jdk.home);
      context.setOutput("version", jdk.version);
    }

    writeMavenSettings(context);
    context.setOutput("distribution", distribution);
    if (manager === "") return;

    const { directories, files } = dependencyCaches[manager];
    const absolute = directories.map((path) => join(context.directories.home, path));
    await cacheDependencies(context, { name: manager, directories: absolute, files, requiresFiles: true });
  },
  ...savePending,
  hasTrustedOutputs: true,
};

async function releases(context: BuiltInContext, distribution: string): Promise<Release<Jdk>[]> {
  const builds = (await condaReleases(context, "openjdk")).filter(({ build }) => !otherJvms.test(build));
  return builds.map(({ version, install }) => ({
    version,
    async install() {
      // Not every package has a release file.
      const complete = (java: string) => {
        const file = join(homeOf(realpathSync(java)), "release");
        const written = version.replace(/^([5-8])\.0\./, "1.$1.0_");
        const others = (readText(file) ?? "").replace(/^(JAVA_VERSION|IMPLEMENTOR)=.*\n?/gm, "");
        writeFileSync(file, `JAVA_VERSION="${written}"\nIMPLEMENTOR="conda-forge"\n${others}`);
      };

      const path = await install({
        name: "Java_conda-forge_jdk",
        executable: "bin/java",
        probe: ["-version"],
        complete,
      });
      const jdk = readJdk(realpathSync(path), distribution);
      if (jdk === undefined) throw new UnavailableError("the downloaded JDK does not report its version");
      return jdk;
    },
  }));
}

/** The machine's default comes first. */
function findJdks(context: BuiltInContext, distribution: string): Jdk[] {
  const { JAVA_HOME } = context.env();
  const patterns = [...(JAVA_HOME ? [`${JAVA_HOME}/bin/java`] : []), ...locations];
  const paths = [which(context, "java") ?? [], findFiles(context, patterns)].flat().map((path) => realpathSync(path));
  return [...new Set(paths)].flatMap((path) => readJdk(path, distribution) ?? []);
}

const homeOf = (java: string): string => dirname(dirname(java)).replace(/\/jre$/, "");

/** Reads the JDK's `release` file, which is much faster than starting it. */
function readJdk(path: string, distribution: string): Jdk | undefined {
  const home = homeOf(path);
  const release = readText(join(home, "release")) ?? "";
  const field = (name: string) => new RegExp(`^${name}="(.*)"`, "m").exec(release)?.[1];
  // Java 8 calls itself 1.8.0_392, and the first release of a later version has a single number.
  const version = versionIn(`${field("JAVA_VERSION")?.replace(/^1\.(\d)\.0_/, "$1.0.")}.0`);
  const isRequestedDistribution = release.toLowerCase().includes(vendors[distribution] ?? distribution);
  const vendor = field("IMPLEMENTOR") ?? "another vendor";
  return version === undefined ? undefined : { version, path, home, vendor, isRequestedDistribution };
}
