/** Installs the last release and the current code with their own scripts. */
import { join } from "node:path";
import { checkOutRelease, lastRelease } from "../releases.ts";
import type { PageShell } from "../task-page.ts";

interface Values {
  readonly platform?: object;
  readonly runtimes?: object;
}

/** Runs a release's `install.sh`, which keeps the values of earlier calls. */
type Installer = (release: "old" | "current", values?: Values) => Promise<void>;

export async function pushReleases(shell: PageShell, namespace: string): Promise<Installer> {
  const checkouts = { old: await checkOutRelease(lastRelease), current: join(import.meta.dirname, "../../..") };
  for (const [tag, root] of Object.entries(checkouts)) {
    const images = "--image store --image bash --image platform";
    await shell.run(`'${root}/scripts/push-images.sh' "$REGISTRY" $BUILD_FLAGS --tag ${tag} ${images}`);
    // Otherwise, `joinNodes` would import the local copies over the images that the nodes have pulled.
    await shell.run(`buildah manifest rm "$REGISTRY"/kruntimes{,-store,-bash}:${tag}`);
  }

  return async (release, { platform = {}, runtimes = {} } = {}) => {
    await shell.writeFile("platform.json", JSON.stringify(platform));
    await shell.writeFile("runtimes.json", JSON.stringify(runtimes));
    const options = `--tag ${release} -n ${namespace} --platform-values platform.json --runtimes-values runtimes.json`;
    await shell.run(`'${checkouts[release]}/scripts/install.sh' "$REGISTRY" ${options}`);
  };
}
