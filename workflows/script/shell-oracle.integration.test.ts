import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { expect, test } from "vitest";
import { disagreements, marker } from "../testing/shell-oracle.ts";
import { shellScripts } from "../testing/shell-scripts.ts";

/** In these scripts, `@` is an expression and `%` is another command. */
const compounds = [
  ...[
    "%",
    "! %",
    "if(%\n)then a; fi",
    "for((;;))do %\ndone",
    "a && %",
    "a |& %",
    "a & %",
    "a |\n%",
    "time %",
    "time -p %",
    "{ %\n}",
    "(%\n)",
  ],
  ...["coproc { %\n}", "coproc n { %\n}", "coproc n (%\n)", "coproc n while %\ndo a; done"],
  ...["f() { %\n}", "f () (%\n)", "function f { %\n}", "function f () { %\n}"],
  ...["for i do %\ndone", "for i\nin do; do %\ndone", "select i do %\ndone", "for ((;;)) do %\ndone"],
  ...["for ((;;)) { %\n}", "for i in a; { %\n}", "until %\ndo a; done", "while ((1)) do %\ndone"],
  ...["if (a) then %\nfi", "if { a; } then %\nfi", "if [[ a ]] then %\nfi", "if if a; then b; fi then %\nfi"],
  ...["if case a in a) esac then %\nfi", "if a; then while b; do c; done else %\nfi"],
  ...["case a in a) b;& c) %\nesac", "case in in in) b;;& (esac) %\nesac", "case a in a|esac) %\nesac"],
  ...["case a in a) (b) esac; %", "case a in a) { b; } esac; %", "case a\nin\n# )\na) %\n;; esac"],
  ...['a "$(%\n)"', "a <(%\n)", "a > >(%\n)", "a=($(%\n))", "a ${b:-$(%\n)}", "[[ $(%\n) ]]", "[[ -e <(%\n) ]]"],
  ...["cat <<X\n$(%\n)\nX\n", "(a)# '\n%", "((1))# '\n%", "[[ a =~ (b|#) ]]; %", "[[ a =~ b|#c ]]; %"],
];
const commands = [
  ...["a @ '@' \"@\" $'\\'@' $\"@\"", "@ a", "b=@ a @", "b+=@ c[1]=@", "a @ # @", "a b#@ \\\n@", "a ?(@|b)"],
  ...["2>&1 a @", "{fd}>f a @", "&>f a @", ">|f a @", "<>f a @", "<&- a @", "a <<<@", "b=c if @"],
  ...["a[@]=1", "a[1 + @]=1", "a[b[1]+@]=1", 'a["]"+@]=1', "a[(@)]=1", "a[1 + 1]=@", "declare a[b[1]+@]=1"],
  ...["a=(@ '@' [1]=@ # @\n)", "a=([@]=1)", "a=([1 + @]=1)", "a=([b[1]+@]=1)", "local a=@ b=(@)", "let a=(@)"],
  ...[" ((@))", "a $((@)) $[@] ${b[@]} ${b:@} `@`", "a $((1 << 2)) @", "a ${#} $# ${b#'}'} \"${b/\\\"/'}'}\" @"],
  ...[
    "[[ @ == @ && ( @ < '@' ) ]]",
    "[[ @ -eq 1 ]]",
    "[[\n1 -eq @ ]]",
    "[[(1 -eq @)]]",
    "[[ a =~ ^(@| )$ ]]",
    "[[ a == ']]' || @ -lt 1 ]]",
  ],
  ...["a <<E\n'@'\nE", "a <<E'F'\n@\nEF", "a <<-E\n\t@\n\tE\na @"],
];

test.each(compounds)("reads every command in %j as mvdan/sh does", async (compound) => {
  for (const command of commands) {
    const script = `${compound.replace("%", () => command)}\n`.replaceAll("@", marker);
    expect(await disagreements(script, "bash")).toEqual([]);
  }
});

test.each(["bash", "sh"] as const)("reads generated %s scripts as mvdan/sh does", async (dialect) => {
  for (const script of fc.sample(shellScripts, { numRuns: 100, seed: 11 })) {
    expect(await disagreements(script.replaceAll("@", marker), dialect)).toEqual([]);
  }
});

test("reads the scripts of this repository as mvdan/sh does, with an expression in place of each variable", async () => {
  const paths = globSync(join(import.meta.dirname, "../../{scripts,test/cluster}/**/*.sh"));
  expect(paths.length).toBeGreaterThan(30);

  for (const path of paths) {
    const script = readFileSync(path, "utf8").replace(/(?<![\\$])\$(\w+|\{\w+\})/g, marker);
    expect(await disagreements(script, "bash"), path).toEqual([]);
  }
});
