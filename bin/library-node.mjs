// Prevents the library from loading in an outdated Node. Unlike a program, an import cannot delegate to another Node.
import { packagedNode, tooOld } from "./node-versions.mjs";

const reason = tooOld("kruntimes");
if (reason !== undefined) {
  const way =
    packagedNode() === undefined ? "" : ". Start your program with the one that came along: npm exec -- node PROGRAM";
  throw new Error(`${reason}${way}`);
}
