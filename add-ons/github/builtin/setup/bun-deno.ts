/** `oven-sh/setup-bun` and `denoland/setup-deno`. Both projects publish their executables to the npm registry. */
import { join } from "node:path";
import type { BuiltInAction } from "../../runner/built-in.ts";
import { readText } from "../files.ts";
import { isAtLeast } from "../inputs.ts";
import { captureOutput } from "../programs.ts";
import { addPrograms, findInstalled, isMusl } from "../tools/machine.ts";
import { binaryReleases } from "../tools/npm-registry.ts";
import { requestedVersion, selectTool } from "../tools/select.ts";

export const setupBun: BuiltInAction = {
  async main(context) {
    const cpu = process.arch === "arm64" ? "aarch64" : process.arch;
    const needsBaseline = cpu === "x64" && readText("/proc/cpuinfo")?.includes("avx2") === false;
    const packageName = `@oven/bun-${process.platform}-${cpu}${isMusl() ? "-musl" : ""}${needsBaseline ? "-baseline" : ""}`;
    const installed = await findInstalled(context, "bun", ["TOOLS/bun/*/*/bin/bun", "~/.bun/bin/bun"]);
    const written = requestedVersion(context, "bun", { defaultFiles: ["package.json"] });
    const bun = await selectTool(context, {
      name: "Bun",
      requested: written || "latest",
      isDefault: written === "",
      installed,
      releases: () => binaryReleases(context, { tool: "bun", packageName, executable: "bin/bun" }),
    });
    context.addPath(join(context.directories.home, ".bun/bin"));
    const bin = addPrograms(context, { bun: bun.path, bunx: bun.path });
    context.setOutput("bun-version", bun.version);
    context.setOutput("bun-revision", (await captureOutput(context, bun.path, ["--revision"])) ?? "");
    context.setOutput("bun-path", join(bin, "bun"));
    context.setOutput("cache-hit", String(installed.includes(bun)));
  },
  hasTrustedOutputs: true,
};

export const setupDeno: BuiltInAction = {
  async main(context) {
    const packageName = `@deno/${process.platform}-${process.arch}${process.platform === "linux" ? "-glibc" : ""}`;
    const requested =
      requestedVersion(context, "deno", { prefersFile: true }) ||
      (isAtLeast(context, 2, "the default is Deno 2") ? "2.x" : "1.x");
    const deno = await selectTool(context, {
      name: "Deno",
      requested,
      range: requested.replace(/^v?x\.x\.x$/, "latest"),
      installed: await findInstalled(context, "deno", ["TOOLS/deno/*/*/deno", "~/.deno/bin/deno"]),
      releases: () => binaryReleases(context, { tool: "deno", packageName, executable: "deno" }),
    });
    context.addPath(context.env().DENO_INSTALL_ROOT || join(context.directories.home, ".deno/bin"));
    addPrograms(context, { deno: deno.path });
    context.setOutput("deno-version", deno.version);
    context.setOutput("release-channel", deno.version.includes("-rc") ? "rc" : "stable");
  },
  hasTrustedOutputs: true,
};
