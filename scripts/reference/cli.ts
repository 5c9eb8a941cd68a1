/** Renders the reference of `krt` from its commander program. */
import type { Command } from "commander";
import { clusterOptions } from "#cli/cluster/options.ts";
import { createProgram } from "#cli/program.ts";
import { fakeEnvironment } from "#cli/testing/fake-environment.ts";
import { anchor, cell, code, codeBlock, escapeTags, paragraph, table } from "../markdown.ts";

export function cliPage(): string {
  const program = createProgram(fakeEnvironment().env, () => {});
  const commands = descendants(program);
  const overview = commands.map((command) => [
    `[${pathOf(command)}](${anchor(pathOf(command))})`,
    textCell(command.summary() || command.description()),
  ]);
  return [
    "# Command-line reference",
    "",
    "This page lists every command and flag of `krt`. To see the same information in a terminal, run `krt COMMAND --help`.",
    "For an introduction, see [the `krt` guide](krt.md).",
    "",
    ...table(["Command", "Description"], overview),
    "",
    ...[program, ...commands].flatMap(commandSection),
  ].join("\n");
}

function descendants(command: Command): Command[] {
  // commander adds a `help` command to the visible commands, but not to `commands`.
  const visible = command.createHelp().visibleCommands(command);
  return visible.filter((each) => command.commands.includes(each)).flatMap((each) => [each, ...descendants(each)]);
}

const pathOf = (command: Command): string =>
  command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;

const textCell = (text: string) => escapeTags(cell(text));

function commandSection(command: Command): string[] {
  const help = command.createHelp();
  const isRoot = command.parent === null;
  const globalFlags = clusterOptions().map(({ flags }) => flags);
  const visible = help.visibleOptions(command).filter(({ long }) => isRoot || long !== "--help");
  const inherited = visible.filter(({ flags }) => !isRoot && globalFlags.includes(flags));
  const flags = visible
    .filter((option) => !inherited.includes(option))
    .map((option) => [code(option.flags), textCell(help.optionDescription(option))]);
  const args = help
    .visibleArguments(command)
    .map((argument) => [code(argument.name()), textCell(help.argumentDescription(argument))]);
  const aliases = command.aliases().map(code).join(", ");
  const inheritedNames = inherited.map(({ long = "" }) => code(long)).join(", ");
  const extra = extraHelp(command);
  return [
    `## ${pathOf(command)}`,
    "",
    ...paragraph(escapeTags(command.description().replace(/^[a-z]/, (letter) => letter.toUpperCase()))),
    ...codeBlock("text", `${pathOf(command)} ${command.usage()}`),
    ...paragraph(aliases && `Aliases: ${aliases}`),
    ...(args.length === 0 ? [] : [...table(["Argument", "Description"], args), ""]),
    ...(flags.length === 0 ? [] : [...table(["Flag", "Description"], flags), ""]),
    ...paragraph(inheritedNames && `This command also accepts these [global flags](#krt): ${inheritedNames}.`),
    ...(extra === "" ? [] : codeBlock("text", extra)),
  ];
}

/** Returns the examples and exit codes that a command appends to its help. commander has no getter for them. */
function extraHelp(command: Command): string {
  let text = "";
  command.configureHelp({ formatHelp: () => "" });
  command.configureOutput({
    writeOut(chunk) {
      text += chunk;
    },
  });
  command.outputHelp();
  return text.trim();
}
