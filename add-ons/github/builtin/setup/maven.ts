/** The files that `actions/setup-java` writes for Maven. */
import { join } from "node:path";
import type { BuiltInContext } from "../../runner/built-in.ts";
import { isFile, readText, writeText } from "../files.ts";

const elements = (values: Readonly<Record<string, string>>): string =>
  Object.entries(values)
    .map(([name, text]) => `<${name}>${text.replace(/[&<>]/g, (sign) => `&#${sign.charCodeAt(0)};`)}</${name}>`)
    .join("");

/**
 * Lets Maven's toolchains plugin and Gradle find a JDK. The first match wins, so the JDK precedes the machine's JDKs.
 */
export function addMavenToolchain(context: BuiltInContext, version: string, vendor: string, jdkHome: string): void {
  const file = join(context.directories.home, ".m2/toolchains.xml");
  const others =
    readText(file)
      ?.replace(/<!--.*?-->/gs, "")
      .match(/<toolchain>.*?<\/toolchain>/gs) ?? [];
  const provides = `<provides>${elements({ version, vendor, id: `${vendor}_${version}` })}</provides>`;
  const added = `<toolchain><type>jdk</type>${provides}<configuration>${elements({ jdkHome })}</configuration></toolchain>`;
  writeText(file, ["<toolchains>", ...new Set([added, ...others]), "</toolchains>\n"].join("\n"));
}

/**
 * Adds the login for GitHub Packages. Unlike on GitHub, existing settings are kept, because they can name the only
 * reachable mirror.
 */
export function writeMavenSettings(context: BuiltInContext): void {
  const file = join(context.directories.home, ".m2/settings.xml");
  const server = elements({ id: "github", username: "${env.GITHUB_ACTOR}", password: "${env.GITHUB_TOKEN}" });
  if (!isFile(file)) writeText(file, `<settings>\n<servers>\n<server>${server}</server>\n</servers>\n</settings>\n`);
}
