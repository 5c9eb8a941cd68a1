/**
 * The private virtual environment of a workspace or a Run. It starts empty, and finds the shared packages through a
 * .pth file. It is saved with the workspace, so its own packages move with it.
 */
import { posix } from "node:path";
import { checkRelativePath } from "#api/validation/paths.ts";
import type { RunLayout } from "#files/layout.ts";
import type { Files } from "#files/port.ts";
import type { ExecuteRequest } from "#runtime/executor-client.ts";
import { at, InstallFailedError, listOf, parse } from "../dependencies/files.ts";
import { readShared, replaceShared } from "../sharing/shared-files.ts";
import { placeholders } from "./programs.ts";

interface Template {
  readonly files: readonly (readonly [path: string, text: string])[];
  readonly links: readonly (readonly [path: string, target: string])[];
  readonly versions: readonly string[];
}

const maxTemplateBytes = 1024 * 1024;
const maxTemplateEntries = 1000;

const environmentOf = ({ workspace, runDirectory }: RunLayout): string =>
  `${workspace?.reserved ?? runDirectory}/python`;

/** Changes a request so that its program uses the environment. */
export function withEnvironment(request: ExecuteRequest, layout: RunLayout, installation: string): ExecuteRequest {
  const environment = environmentOf(layout);
  return {
    ...request,
    // Directories that earlier Runs have added come first, such as another virtual environment.
    pathPrefix: [request.pathPrefix, `${environment}/bin`, `${installation}/bin`].filter(Boolean).join(":"),
    readOnlyPaths: [installation],
    env: { VIRTUAL_ENV: environment, ...request.env },
    platformEnv: { ...request.platformEnv, KRUNTIME_PYTHON: `${environment}/bin/python` },
  };
}

/**
 * Creates the environment, or points it to another installation, as is necessary after a move to another Pod.
 *
 * @returns the versions of the shared packages, or undefined if the environment already used the installation
 */
export async function ensureEnvironment(
  files: Files,
  layout: RunLayout,
  installation: string,
): Promise<readonly string[] | undefined> {
  const environment = environmentOf(layout);
  const marker = `${environment}/kruntimes-installation`;
  const current = await readShared(files, marker);
  if (current instanceof Uint8Array && Buffer.from(installation).equals(current)) return undefined;
  const template = await readTemplate(files, installation);
  const parents = new Set(
    [...template.files, ...template.links].map(([path]) => posix.dirname(`${environment}/${path}`)),
  );
  for (const parent of parents.add(environment)) await files.makeDirectory(parent);
  for (const [path, text] of template.files) {
    const content = text
      .replaceAll(placeholders.environment, () => environment)
      .replaceAll(placeholders.project, () => layout.workingDirectory);
    await replaceShared(files, `${environment}/${path}`, Buffer.from(content));
  }
  for (const [path, target] of template.links) {
    if ((await files.readLink(`${environment}/${path}`)) === target) continue;
    await files.remove(`${environment}/${path}`);
    await files.createLink(`${environment}/${path}`, target);
  }
  await replaceShared(files, marker, Buffer.from(installation));
  return template.versions;
}

/** The build script of any package can write the template, so it is checked. @throws InstallFailedError */
export async function readTemplate(files: Files, installation: string): Promise<Template> {
  const description = "the template of the virtual environment";
  const bytes = await files.readFile(`${installation}/template.json`, maxTemplateBytes);
  const template = parse(description, new TextDecoder().decode(bytes), JSON.parse);
  const isValid = (entry: [string, unknown]): entry is [string, string] =>
    checkRelativePath(entry[0]) === undefined && typeof entry[1] === "string";
  function entriesOf(key: string): [string, string][] {
    const entries = Object.entries<unknown>({ ...(at(template, key) ?? {}) });
    if (entries.length <= maxTemplateEntries && entries.every(isValid)) return entries;
    throw new InstallFailedError(`${description} has invalid ${key}; check the build scripts of the packages`);
  }
  const versions = listOf(at(template, "versions")).filter((one) => typeof one === "string");
  return { files: entriesOf("files"), links: entriesOf("links"), versions };
}
