/** `actions/setup-go`. */
import { mkdirSync } from "node:fs";
import { dirname, join } from "node:path";
import { unlessErrno } from "#util/fallback.ts";
import type { BuiltInAction } from "../../runner/built-in.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import { booleanInput, isAtLeast, resolvePath } from "../inputs.ts";
import { run } from "../programs.ts";
import { goReleases } from "../tools/go-proxy.ts";
import { addPrograms, findInstalled, siblings } from "../tools/machine.ts";
import { requestedVersion, selectTool } from "../tools/select.ts";
import { goRange, satisfies } from "../tools/versions.ts";

const locations = ["TOOLS/go/*/*/bin/go", "/usr/local/go*/bin/go", "/usr/lib/go-*/bin/go", "~/sdk/go*/bin/go"];

export const setupGo: BuiltInAction = {
  async main(context) {
    const wasLocal = context.env().GOTOOLCHAIN === "local";
    const keepsVersion = isAtLeast(
      context,
      6,
      wasLocal ? undefined : "GOTOOLCHAIN=local keeps Go from switching to the version in go.mod",
    );
    const requested = requestedVersion(context, "go", { readsToolchain: keepsVersion && !wasLocal });
    const installed = await findInstalled(context, "go", locations, ["version"]);
    const range = goRange(requested, new Date());
    const go = await selectTool(context, {
      name: "Go",
      requested,
      range,
      installed,
      releases: () => goReleases(context, range),
      resolve: booleanInput(context, "check-latest") && requested !== "" ? "highest" : undefined,
    });
    if (keepsVersion) context.exportVariable("GOTOOLCHAIN", "local");
    // A GOROOT from the image belongs to the default version.
    // Go before version 1.10 does not find its own directory.
    if ((context.env().GOROOT && go !== installed[0]) || satisfies(go.version, "<1.10", { includePrerelease: true }))
      context.exportVariable("GOROOT", dirname(dirname(go.path)));

    const options = { cwd: "/", env: { GOTOOLCHAIN: "local" }, capture: true };
    const settings = await run(context, go.path, ["env", "GOPATH", "GOMODCACHE", "GOCACHE"], options);
    const [gopath = "", ...directories] = settings.trim().split("\n").filter(Boolean);
    const bin = resolvePath(context, join(gopath.split(":")[0] ?? "", "bin"));
    // A GOPATH from the image can be read-only.
    unlessErrno(["EACCES", "EROFS"], () => mkdirSync(bin, { recursive: true }));
    context.addPath(bin);
    addPrograms(context, { go: go.path, ...siblings(go.path, ["gofmt"]) });
    context.setOutput("go-version", go.version);
    if (booleanInput(context, "cache", isAtLeast(context, 4))) {
      await cacheDependencies(context, { name: `go-${go.version}`, directories, files: ["go.mod", "go.sum"] });
    }
  },
  ...savePending,
  hasTrustedOutputs: true,
};
