// Prevents the library from loading in an outdated Node. Unlike a program, an import cannot delegate to another Node.
import { packagedNode, tooOld } from "./node-versions.mjs";

const reason = tooOld("kruntimes");
if (reason !== undefined) {
  const alternative =
    packagedNode() === undefined ? "" : ", or use the Node.js that kruntimes installed: npm exec -- node PROGRAM";
  throw new Error(`${reason}. Upgrade Node.js${alternative}`);
}
