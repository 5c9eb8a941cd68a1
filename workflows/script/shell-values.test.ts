import { expect, test } from "vitest";
import { scriptVariables } from "../env.ts";
import { templateOf } from "../testing/templates.ts";
import { compileScript } from "./compile-script.ts";

const words = "${{ words(steps.a.outputs.v) }}";

/** Returns why a step of a native workflow cannot start with the value, in which `@` is the value as one word. */
function problemOf(script: string, v: string): string | undefined {
  const compiled = compileScript(templateOf(script), "bash", "run");
  if (!compiled.ok) throw new Error(compiled.errors[0]?.message);
  const result = scriptVariables(compiled.script, { steps: { a: { outputs: { v } } } }, {}, () => [
    "../tools",
    "a[$(date)]",
  ]);
  return result.ok ? undefined : result.message;
}

test.each([
  [`[ ${words} = main ]`, "-v 'a[$(touch x)]' -o x", "[ -v treats the value as a variable name"],
  ['test "$option" @', "a[$(touch x)]", "test -v treats the value as a variable name"],
  [`printf ${words}`, "-v 'a[$(touch x)]' x", "printf -v treats the value as a variable name"],
  ["printf @ x", "-va[$(touch x)]", "printf -v treats the value as a variable name"],
  [`env TITLE=${words} make`, "x touch x", "env would run a word of the value as a program"],
  [`sudo -u me /usr/bin/timeout ${words} make`, "5 touch x", "timeout would run a word of the value as a program"],
  ["timeout @ 5 make", "--signal", "timeout would read the value as an option"],
  [`find . -name ${words}`, "a -exec touch x ;", "find would read the value as an option"],
  [`bash ${words}`, "-c 'touch x'", "bash -c would run the value as code"],
  ["node @", "--eval=process.exit()", "node --eval would run the value as code"],
  [`export A=${words}`, "a BASH_ENV=x", "export treats the value as a variable name"],
  ["count=@; [[ $count -gt 1 ]]", "a[$(touch x)]", "if the script used the variable in arithmetic"],
  ["./bin/$dir@/run", "..", "would select a program in another directory"],
  ["./scripts/@.sh", "../../tmp/x", "would select a program in another directory"],
])("%s is not started with the value %j", (script, value, message) => {
  expect(problemOf(script, value)).toContain(message);
});

test.each([
  ["[ @ = main ]", "-v 'a[$(touch x)]'"],
  ["printf '%s' @", "-v"],
  ["env TITLE=@ make", "x touch x"],
  [`env A=1 make ${words}`, "-j 4 all"],
  ["timeout @ make", "5m"],
  [`timeout 60 ${words}`, "make test"],
  [`python3 ${words} test.py`, "-X dev -Werror"],
  [`python3 test.py ${words}`, "-c config"],
  ["find . -exec grep @ {} +", "text"],
  ["timeout 5 cat <<EOF\n@\nEOF", "-v"],
  ['title=@; echo "$title"', "a[$(touch x)] .."],
  ["./scripts/@.sh", "build"],
  ["./bin/diff-@", "v1..v2"],
  ["./@/build.sh", "../tools"],
  ["text=@; echo $((1 + 1))", "a[$(date)]"],
])("%s is started with the value %j", (script, value) => {
  expect(problemOf(script, value)).toBeUndefined();
});
