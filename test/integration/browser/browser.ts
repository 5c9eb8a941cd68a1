import { type Browser, chromium } from "playwright-core";
import { findSystemProgram, requireProgram } from "#test/support/system-programs.ts";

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

/** The full browser also renders its own toolbar for each new context, which can cost more than the page. */
const fastestChromium = (): string => findSystemProgram("chromium-headless-shell") ?? requireProgram("chromium");

/** Starts the Chromium of this machine. @throws Error when there is none */
export function startChromium(executablePath = fastestChromium()): Promise<Browser> {
  return chromium.launch({ executablePath, args: quiet });
}
