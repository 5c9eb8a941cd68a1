/** `actions/setup-go`, which selects a version that is installed. */
import { dirname, join } from "node:path";
import type { BuiltInAction } from "../../runner/built-in.ts";
import { savePending } from "../cache/cache.ts";
import { cacheDependencies } from "../cache/dependencies.ts";
import { booleanInput, majorVersion } from "../inputs.ts";
import { run } from "../programs.ts";
import { addPrograms, findInstalled, siblings } from "../tools/machine.ts";
import { requestedVersion, selectTool } from "../tools/select.ts";
import { goRange } from "../tools/versions.ts";

const locations = ["TOOLS/go/*/*/bin/go", "/usr/local/go*/bin/go", "/usr/lib/go-*/bin/go", "~/sdk/go*/bin/go"];

export const setupGo: BuiltInAction = {
  async main(context) {
    const requested = requestedVersion(context, "go");
    const installed = await findInstalled(context, "go", locations, ["version"]);
    const go = await selectTool(context, { name: "Go", requested, range: goRange(requested, new Date()), installed });
    // A GOROOT from the image belongs to the default version.
    if (context.env().GOROOT && go !== installed[0]) context.exportVariable("GOROOT", dirname(dirname(go.path)));
    const options = { cwd: "/", env: { GOTOOLCHAIN: "local" }, capture: true };
    const settings = await run(context, go.path, ["env", "GOPATH", "GOMODCACHE", "GOCACHE"], options);
    const [gopath = "", ...directories] = settings.trim().split("\n");
    context.addPath(join(gopath.split(":")[0] ?? "", "bin"));
    addPrograms(context, { go: go.path, ...siblings(go.path, ["gofmt"]) });
    context.setOutput("go-version", go.version);
    if (booleanInput(context, "cache", (majorVersion(context) ?? 4) >= 4)) {
      cacheDependencies(context, { name: `go-${go.version}`, directories, files: ["go.mod", "go.sum"] });
    }
  },
  ...savePending,
  hasTrustedOutputs: true,
};
