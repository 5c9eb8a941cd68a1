import { type Browser, chromium } from "playwright-core";
import { requireProgram } from "#test/support/system-programs.ts";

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
  return chromium.launch({ executablePath: requireProgram("chromium"), args: quiet });
}
