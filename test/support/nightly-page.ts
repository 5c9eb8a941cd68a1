import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect } from "vitest";
import { type PageShell, readTaskPage } from "./task-page.ts";

/**
 * Follows the page for a nightly job up to its cleanup, and checks the notifications that the job sends.
 *
 * @param host an address of this machine that steps can reach
 */
export async function followNightlyPage(shell: PageShell, host: string, replacements = {}): Promise<void> {
  const notifications: unknown[] = [];
  await using chat = createServer(async (request, response) => {
    notifications.push(await json(request));
    response.end();
  }).listen(0, host);
  await once(chat, "listening");
  const steps = await readTaskPage("nightly-job", {
    "https://chat.example.com": `http://${host}:${(chat.address() as AddressInfo).port}`,
    // The schedule must not start a run in the middle of the test.
    "timeZone: Europe/Berlin": "timeZone: Europe/Berlin\n        suspend: true",
    ...replacements,
  });
  await shell.follow(steps.slice(0, -1));
  expect(notifications).toEqual([
    { text: expect.stringMatching(/^Run sales-broken for never failed: /) },
    { text: "Run sales-slow for 2025-07-01 failed: the run took longer than 1s" },
  ]);
}
