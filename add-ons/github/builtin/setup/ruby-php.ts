/** `ruby/setup-ruby` and `shivammathur/setup-php`, which select a version that is installed. */
import { dirname, join } from "node:path";
import type { BuiltInAction, BuiltInContext } from "../../runner/built-in.ts";
import { StepError } from "../../runner/step-error.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import { isFile, writeText } from "../files.ts";
import { exportDefaults, isInputTrue, resolvePath } from "../inputs.ts";
import { run } from "../programs.ts";
import { addPrograms, findInstalled, siblings } from "../tools/machine.ts";
import { readProjectFile, requestedVersion, selectTool } from "../tools/select.ts";
import { versionInFile } from "../tools/version-files.ts";

const rubyLocations = [
  "TOOLS/Ruby/*/*/bin/ruby",
  "~/.rbenv/versions/*/bin/ruby",
  "~/.rubies/ruby-*/bin/ruby",
  "~/.rvm/rubies/ruby-*/bin/ruby",
];
const rubyFiles = [".ruby-version", ".tool-versions", "mise.toml"];

export const setupRuby: BuiltInAction = {
  async main(context) {
    const directory = resolvePath(context, context.input("working-directory"));
    const input = context.input("ruby-version").replace(/^default$/, "");
    const files = input === "" ? rubyFiles : rubyFiles.filter((file) => file === input);
    const read = (file: string) => readProjectFile(join(directory, file), (text) => versionInFile("ruby", file, text));
    const requested = files.values().map(read).find(Boolean) ?? input;
    const installed = await findInstalled(context, "ruby", rubyLocations);
    const ruby = await selectTool(context, {
      name: "Ruby",
      requested,
      range: requested.replace(/^ruby(-|$)/, ""),
      installed,
    });
    addPrograms(context, {
      ruby: ruby.path,
      ...siblings(ruby.path, ["gem", "bundle", "bundler", "rake", "irb", "erb", "rdoc"]),
    });
    context.setOutput("ruby-prefix", dirname(dirname(ruby.path)));
    const gemrc = resolvePath(context, "~/.gemrc");
    if (!isFile(gemrc)) writeText(gemrc, "gem: --no-document\n");
    if (isInputTrue(context, "bundler-cache")) await installGems(context, directory, ruby.version);
  },
  ...savePending,
};

async function installGems(context: BuiltInContext, cwd: string, rubyVersion: string): Promise<void> {
  const { BUNDLE_GEMFILE: named, BUNDLE_LOCKFILE } = context.env();
  const gemfile = (named ? [named] : ["Gemfile", "gems.rb"])
    .map((file) => resolvePath(context, file, cwd))
    .find(isFile);
  if (gemfile === undefined && named)
    throw new StepError(
      `BUNDLE_GEMFILE names "${named}", which does not exist. Check the path, and check out the repository first.`,
    );
  if (gemfile === undefined) return;

  const lockfile = resolvePath(
    context,
    BUNDLE_LOCKFILE || `${gemfile}.lock`.replace(/\/gems\.rb\.lock$/, "/gems.locked"),
    cwd,
  );
  const bundle = (...args: string[]) => run(context, "bundle", args, { cwd });
  const vendor = join(cwd, "vendor/bundle");
  await bundle("config", "set", "--local", "path", vendor);
  // An outdated lock file must fail the job. Without a lock file, cached gems must not decide the versions.
  if (isFile(lockfile)) await bundle("config", "set", "--local", "deployment", "true");
  else await bundle("lock");

  const name = ["bundler", rubyVersion, context.input("cache-version")].filter(Boolean).join("-");
  const { key, matched = key } = await cacheDependencies(context, {
    name,
    directories: [vendor],
    files: [gemfile, lockfile],
  });
  await bundle("install");
  if (matched !== key) await bundle("clean");
}

export const setupPhp: BuiltInAction = {
  async main(context) {
    const composerFiles = ["composer.lock", "composer.json"].map((file) =>
      join(context.env().COMPOSER_PROJECT_DIR ?? "", file),
    );
    const requested = requestedVersion(context, "php", { defaultFiles: [".php-version", ...composerFiles] });
    const php = await selectTool(context, {
      name: "PHP",
      // The action ignores the patch version.
      requested: requested.replace(/^pre-installed$/, "").replace(/^(\d+\.\d+)\.\d+$/, "$1"),
      installed: await findInstalled(context, "php", ["/usr/bin/php7*", "/usr/bin/php8*"]),
    });
    // Debian adds the version to each name, as in phpize8.2.
    const programs = ["php", "phpize", "php-config", "phpdbg"].map(
      (name) => [name, php.path.replace(/php(?=[^/]*$)/, name)] as const,
    );
    addPrograms(context, Object.fromEntries(programs.filter(([, path]) => isFile(path))));
    const settings = join(context.directories.job, "php");
    writeText(join(settings, "setup.ini"), "date.timezone=UTC\nmemory_limit=-1\n");
    exportDefaults(context, {
      // The empty entry stands for the machine's settings.
      PHP_INI_SCAN_DIR: `${settings}:`,
      COMPOSER_NO_INTERACTION: "1",
      COMPOSER_NO_AUDIT: "1",
      COMPOSER_PROCESS_TIMEOUT: "0",
    });
    context.setOutput("php-version", php.version);
  },
  hasTrustedOutputs: true,
};
