import fc from "fast-check";
import { expect, test } from "vitest";
import { runSource } from "../testing/programs.ts";
import { shellScripts } from "../testing/shell-scripts.ts";
import { templateOf } from "../testing/templates.ts";
import { compileScript } from "./compile-script.ts";

/**
 * A word without special characters means the same whether it is pasted or passed in a variable. With such a value, the
 * real shell can verify that each position was parsed correctly.
 */
test.each(["bash", "sh"] as const)("%s parses every position as the reader does", (shell) => {
  let compared = 0;
  fc.assert(
    fc.property(fc.array(shellScripts, { minLength: 1, maxLength: 2 }), (scripts) => {
      const script = scripts.map((script) => `${script}\nprintf ' %s\\n' @ '@'\n`).join("");
      // With pipefail, a script for an old sh would run in bash.
      const result = compileScript(templateOf(script), shell, "run", { pipefail: false });
      if (!result.ok) throw new Error(`${result.errors[0]?.message}\n${result.errors[0]?.advice}\n${script}`);

      const { printed } = runSource(shell, `set -e; ${script.replaceAll("@", "w")}`, ["w"]);
      expect(runSource(shell, result.script.source, ["w"]).printed).toEqual(printed);
      compared += printed.join("").length > 0 ? 1 : 0;
    }),
    { numRuns: 30, seed: 11, endOnFailure: true },
  );
  expect(compared).toBe(30);
});
