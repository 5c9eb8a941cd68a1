import type { RunSpec } from "#api/kinds/run.ts";
import { tarGz } from "#runtime/artifacts/testing/archives.ts";
import { isPip, simulatedInstaller } from "#runtime/testing/simulated-installer.ts";
import { only } from "#stores/streams.ts";
import { SimulationClock } from "#test/simulation/clock.ts";
import type { AgentFixture } from "./agent-fixture.ts";

/** Stores a project, lets pip take this long, and returns the fields of a Run that installs the project. */
export async function simulateInstall(fixture: AgentFixture, durationMs: number) {
  const archive = tarGz({ path: "requirements.txt", content: "greeting==1.0.0" });
  const stored = await fixture.store.put({ runUid: "project", name: "source" }, only(archive), {
    maxBytes: archive.length,
  });
  const ref = { ...stored, name: "source", driver: "Filesystem", type: "Directory" } as const;
  const zlib = new SimulationClock();
  fixture.settle = () => zlib.settle();
  /** The UIDs of the Runs that have started pip. */
  const installers: string[] = [];
  // The commands of an installation do not get the name of the Run.
  fixture.programs.set("", (_, request) => {
    if (isPip(request)) installers.push(request.runUid);
    return simulatedInstaller(request, durationMs);
  });
  const spec: Partial<RunSpec> = {
    install: { language: "python" },
    artifactInputs: [{ ref, path: ".", initial: true }],
  };
  return { spec, installers };
}
