/** `ruby/setup-ruby` and `shivammathur/setup-php`, which select a version that is installed. */
import { dirname, join } from "node:path";
import type { BuiltInAction } from "../../runner/built-in.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import { isFile } from "../files.ts";
import { isInputTrue, resolvePath } from "../inputs.ts";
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
    const gemfile = resolvePath(context, context.env().BUNDLE_GEMFILE ?? "Gemfile", directory);
    if (!isInputTrue(context, "bundler-cache") || !isFile(gemfile)) return;
    const vendor = join(directory, "vendor/bundle");
    await cacheDependencies(context, {
      name: `bundler-${ruby.version}`,
      directories: [vendor],
      files: [gemfile, `${gemfile}.lock`],
    });
    await run(context, "bundle", ["config", "set", "--local", "path", vendor], { cwd: directory });
    await run(context, "bundle", ["install"], { cwd: directory });
  },
  ...savePending,
};

export const setupPhp: BuiltInAction = {
  async main(context) {
    const requested = requestedVersion(context, "php", { defaultFiles: [".php-version"] });
    const php = await selectTool(context, {
      name: "PHP",
      requested: requested.replace(/^pre-installed$/, ""),
      installed: await findInstalled(context, "php", ["/usr/bin/php7*", "/usr/bin/php8*"]),
    });
    addPrograms(context, { php: php.path });
    context.setOutput("php-version", php.version);
  },
  hasTrustedOutputs: true,
};
