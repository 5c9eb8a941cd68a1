/** `actions/setup-go`. */
import { dirname, join } from "node:path";
import type { BuiltInAction } from "../../runner/built-in.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import { booleanInput, majorVersion } from "../inputs.ts";
import { run } from "../programs.ts";
import { goReleases } from "../tools/go-proxy.ts";
import { addPrograms, findInstalled, siblings } from "../tools/machine.ts";
import { requestedVersion, selectTool } from "../tools/select.ts";
import { goRange, satisfies } from "../tools/versions.ts";

const locations = ["TOOLS/go/*/*/bin/go", "/usr/local/go*/bin/go", "/usr/lib/go-*/bin/go", "~/sdk/go*/bin/go"];

export const setupGo: BuiltInAction = {
  async main(context) {
    const requested = requestedVersion(context, "go");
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
    // Since version 6, the action keeps Go from switching to the version that go.mod asks for.
    if ((majorVersion(context) ?? 0) >= 6) context.exportVariable("GOTOOLCHAIN", "local");
    // A GOROOT from the image belongs to the default version.
    // Go before version 1.10 does not find its own directory.
    if ((context.env().GOROOT && go !== installed[0]) || satisfies(go.version, "<1.10", { includePrerelease: true }))
      context.exportVariable("GOROOT", dirname(dirname(go.path)));
    const options = { cwd: "/", env: { GOTOOLCHAIN: "local" }, capture: true };
    const settings = await run(context, go.path, ["env", "GOPATH", "GOMODCACHE", "GOCACHE"], options);
    const [gopath = "", ...directories] = settings.trim().split("\n").filter(Boolean);
    context.addPath(join(gopath.split(":")[0] ?? "", "bin"));
    addPrograms(context, { go: go.path, ...siblings(go.path, ["gofmt"]) });
    context.setOutput("go-version", go.version);
    if (booleanInput(context, "cache", (majorVersion(context) ?? 4) >= 4)) {
      await cacheDependencies(context, { name: `go-${go.version}`, directories, files: ["go.mod", "go.sum"] });
    }
  },
  ...savePending,
  hasTrustedOutputs: true,
};
