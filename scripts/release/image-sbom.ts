import { type Component, type Sbom, sbomOf } from "../build/sbom.ts";
import { debianPackages } from "./debian-packages.ts";
import type { OciImage } from "./oci-image.ts";

const app = "usr/lib/kruntimes/app/sbom.cdx.json";

/** Matches the files that describe an image's contents. */
export const isPackageMetadata = (path: string): boolean =>
  path === app || /^(etc|usr\/lib)\/os-release$/.test(path) || /^var\/lib\/dpkg\/(status|status\.d\/[^/]+)$/.test(path);

/** Lists the image's Debian packages and, if it contains the kruntimes programs, their bundled packages. */
export function imageSbom(name: string, version: string, { digest, files }: OciImage): Sbom {
  const system = files.get("etc/os-release") ?? files.get("usr/lib/os-release") ?? "";
  const release = `debian-${/^VERSION_ID="?([^"\n]+)/m.exec(system)?.[1] ?? "unknown"}`;
  const status = [...files].filter(([path]) => path.startsWith("var/lib/dpkg/"));
  const debian = status.flatMap(([, text]) => debianPackages(text, release));
  if (debian.length === 0) throw new Error(`the image ${name} does not list its Debian packages`);
  const programs = files.get(app);
  const programSbom = programs === undefined ? undefined : (JSON.parse(programs) as Sbom);
  const purl = `pkg:oci/${name}@${encodeURIComponent(digest)}`;
  const component: Component = { type: "container", name, version, purl, "bom-ref": purl };
  return sbomOf(component, [
    ...debian,
    ...(programSbom === undefined ? [] : [programSbom.metadata.component, ...programSbom.components]),
  ]);
}
