import { platformNamespace, platformValues, release } from "#test/cluster/platform.ts";
import { script } from "#test/cluster/setup.ts";
import { helm } from "#test/cluster/support.ts";
import { checkOutRelease, lastRelease } from "./releases.ts";

/** Replaces the shared platform with the last release, as Helm revision 1. Returns the checkout of that release. */
export async function installLastRelease(): Promise<string> {
  const checkout = await checkOutRelease(lastRelease);
  script("release-image.sh", checkout, lastRelease);
  const waiting = ["-n", platformNamespace, "--wait"];
  await helm(["uninstall", release, ...waiting, "--ignore-not-found"]);
  const values = ["--values", "-", "--set-string", `image.tag=${lastRelease}`];
  const input = JSON.stringify(await platformValues());
  await helm(["install", release, `${checkout}/charts/kruntimes`, ...waiting, "--create-namespace", ...values], {
    input,
  });
  return checkout;
}
