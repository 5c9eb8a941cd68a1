import type { Browser, Page } from "playwright-core";
import { runtimes } from "#api/resources.ts";
import { createClient } from "#clients/client.ts";
import { type SingleUserConsole, serveSingleUserConsole } from "#console/server/single-user-console.ts";
import { persistentVolumeClaims } from "#kube/builtin.ts";
import { systemClock, systemRandom } from "#system/adapters.ts";
import { bashRuntime, claim, namespace, TestCluster } from "#test/integration/support/cluster.ts";
import { startChromium } from "./browser.ts";

/** A cluster with a Runtime, a console, and a browser. */
export class ConsoleFixture {
  readonly cluster: TestCluster;
  readonly browser: Browser;
  console: SingleUserConsole;
  /** Script errors and Content Security Policy violations that pages reported. */
  readonly pageErrors: string[] = [];

  private constructor(cluster: TestCluster, browser: Browser, running: SingleUserConsole) {
    this.cluster = cluster;
    this.browser = browser;
    this.console = running;
  }

  static async start(
    options?: Parameters<typeof TestCluster.start>[0],
    runtime = bashRuntime(),
  ): Promise<ConsoleFixture> {
    const cluster = await TestCluster.start(options);
    await cluster.create(persistentVolumeClaims, claim);
    await cluster.create(runtimes, runtime);
    await cluster.ready("bash", 1);
    return new ConsoleFixture(cluster, await startChromium(), await serve(cluster, 0));
  }

  /** Opens a new page and logs in with the link that `krt console` prints. */
  async open(path = "/", options: Parameters<Browser["newContext"]>[0] = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: { width: 1280, height: 900 }, ...options });
    const page = await context.newPage();
    page.on("pageerror", (error) => this.pageErrors.push(error.message));
    page.on("console", (message) => {
      const isOfNetwork = message.text().startsWith("Failed to load resource") || message.text().includes("WebSocket");
      if (message.type() === "error" && !isOfNetwork) this.pageErrors.push(message.text());
    });
    const url = new URL(path, this.console.link);
    url.hash = new URL(this.console.link).hash;
    await page.goto(url.href);
    await page.getByRole("main").waitFor();
    await page.getByRole("navigation", { name: "Views" }).waitFor();
    return page;
  }

  /** Restarts the console on the same port with a new key, as after a crash. */
  async restartConsole(): Promise<void> {
    const { port } = this.console;
    await this.console.close();
    this.console = await serve(this.cluster, port);
  }

  async stop(): Promise<void> {
    await this.browser.close();
    await this.console.close();
    await this.cluster.stop();
  }
}

const serve = (cluster: TestCluster, port: number) =>
  serveSingleUserConsole(
    {
      client: createClient(cluster.transport),
      server: cluster.cluster.url,
      namespace,
      clock: systemClock,
      random: systemRandom,
    },
    port,
    false,
  );
