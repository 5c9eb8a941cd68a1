/** The directory comes last, so that a file such as `json.py` cannot replace an installed module. */
const extendPath = '__import__("sys").path.append(__import__("os").getcwd())';

const docstring = /[rRuU]?(?<quote>"""|'''|"|')(?:\\.|(?!\k<quote>)[^\\])*\k<quote>/.source;
const futureImport = /from +__future__ +import\b[\w ,]*(?![\w ,])(?:\([^)]*\))?/.source;
/** Matches the consecutive lines that must stay at the top of a script, including comments and empty lines. */
const headerLines = new RegExp(`(?:${docstring}|${futureImport})?[ \\t\\r]*(?:#[^\\n]*)?\\n`, "gys");

const compoundStatement = /^(?:@|(?:async|class|def|for|if|match|try|while|with)\b)/;

/**
 * Lets a Python script import the modules in its working directory. Python searches only the script's own directory,
 * which is elsewhere. The statement shares a line with the first statement if Python allows it, so that line numbers
 * stay the same.
 */
export function withWorkingDirectoryInPath(source: string): string {
  const header = source.match(headerLines)?.join("") ?? "";
  const rest = source.slice(header.length);
  // Python rejects a statement before an import from __future__, which an unusual header can leave in the rest.
  if (/^\uFEFF|(?:^|; *)from\s+__future__/m.test(rest)) return source;
  return `${header}${extendPath}${compoundStatement.test(rest) ? "\n" : "; "}${rest}`;
}
