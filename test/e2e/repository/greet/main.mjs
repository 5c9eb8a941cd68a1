import { appendFileSync } from "node:fs";

appendFileSync(process.env.GITHUB_OUTPUT, `words=hello ${process.env["INPUT_TO-WHOM"]}\n`);
