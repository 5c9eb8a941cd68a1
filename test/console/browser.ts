import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium } from "playwright-core";

/** Flags that keep the browser from contacting anything but the console. */
const quiet = [
  "--headless",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Starts the Chromium of this machine. @throws Error when there is none */
export function startChromium(): Promise<Browser> {
  return chromium.launch({ executablePath: programOf("chromium"), args: quiet });
}

function programOf(name: string): string {
  for (const directory of (process.env.PATH ?? "").split(delimiter)) {
    try {
      accessSync(join(directory, name), constants.X_OK);
      return join(directory, name);
    } catch {
      // It may be in another directory.
    }
  }
  throw new Error(`there is no program ${name}; Debian has it as a package: apt-get install ${name}`);
}
