/** Replaces the `source.path` of Workflows with `source.artifact`. */
import { dirname, resolve } from "node:path";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { objectKey } from "#api/meta.ts";
import { workflows } from "#api/resources.ts";
import type { Client } from "#kube/resource.ts";
import { uploadArtifact } from "#sdk/artifacts/upload-artifact.ts";
import { commitOfFolder } from "#sdk/source/git-files.ts";
import {
  describeLeftOut,
  type ReadFolder,
  readFolder,
  SourceFolderError,
  warnAboutLeftOut,
} from "#sdk/source/pack-folder.ts";
import { asWorkflowSource, type SendUpload } from "#sdk/source/upload.ts";
import { size } from "#sdk/text.ts";
import { isObject } from "#util/json.ts";
import { chooseSourceRuntime } from "./source-runtime.ts";

/** An object of any kind, which may not have been validated. */
interface Definition {
  readonly kind?: unknown;
  readonly metadata: { readonly name?: string | undefined; readonly namespace?: string | undefined };
  readonly spec?: unknown;
}

interface SourceDocument {
  readonly object: Definition;
  /** The file that defines the object. `source.path` is relative to the file's directory. */
  readonly file: string;
}

interface UploadContext {
  readonly client: Client;
  readonly namespace: string;
  upload(runtime: string): SendUpload;
  /** Called with one line for each upload. By default, a warning lists the files that were left out. */
  readonly report?: ((line: string) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The jobs whose Runtimes need the files. Defaults to all jobs of the Workflow. */
  readonly neededJobs?: unknown;
}

export interface LocalSources {
  /**
   * Uploads the folder of a Workflow, and returns the Workflow with the reference. The Runtimes of its jobs must exist.
   * An object without `source.path` is returned unchanged.
   *
   * @throws StatusError, with code 409 if the Runtimes do not share an artifact store; TransportError
   */
  upload<T extends Definition>(object: T, context: UploadContext): Promise<T>;
}

/** The folder that a Workflow declares cannot be packed. */
export class SourcePathError extends SourceFolderError {
  readonly object: Definition;

  constructor(object: Definition, problem: string, options?: ErrorOptions) {
    super(`spec.source.path of Workflow ${object.metadata.name}: ${problem}`, options);
    this.object = object;
  }
}

interface Folder extends ReadFolder {
  readonly directory: string;
  readonly commit: string | undefined;
  /** The finished uploads, by namespace and Runtime. */
  readonly uploads: Map<string, ArtifactRef>;
}

/**
 * Packs each declared folder once. It sends no request, so a wrong path is reported before anything is created.
 *
 * @throws SourcePathError
 */
export async function packSources(documents: readonly SourceDocument[]): Promise<LocalSources> {
  const byDirectory = new Map<string, Folder>();
  const byWorkflow = new Map<string, Folder>();
  for (const { object, file } of documents) {
    const declared = declarationOf(object);
    if (declared === undefined) continue;

    const directory = resolve(dirname(file), declared.path);
    const folder = byDirectory.get(directory) ?? (await pack(directory, object));
    byDirectory.set(directory, folder);
    byWorkflow.set(definitionKey(object), folder);
  }

  return {
    async upload(object, context) {
      const declared = declarationOf(object);
      if (declared === undefined) return object;

      const { name = "" } = object.metadata;
      const folder = byWorkflow.get(definitionKey(object));
      if (folder === undefined) throw new Error(`the source of Workflow ${name} was not packed`);

      const runtime = await chooseSourceRuntime(name, context.neededJobs ?? declared.spec.jobs, context);
      const key = objectKey(context.namespace, runtime);
      const artifact = folder.uploads.get(key) ?? (await send(folder, runtime, name, context));
      folder.uploads.set(key, artifact);
      const source = { ...declared.settings, artifact, ...(folder.commit && { commit: folder.commit }) };
      return { ...object, spec: { ...declared.spec, source } };
    },
  };
}

const definitionKey = ({ metadata }: Definition): string => objectKey(metadata.namespace, metadata.name);

/** An invalid declaration is left as it is, so that admission rejects it. */
function declarationOf({ kind, spec }: Definition) {
  if (kind !== workflows.kind || !isObject(spec) || !isObject(spec.source)) return undefined;

  const { path, commit: _commit, ...settings } = spec.source;
  if (typeof path !== "string" || path === "" || settings.artifact || settings.git) return undefined;
  return { spec, path, settings };
}

async function pack(directory: string, object: Definition): Promise<Folder> {
  try {
    return { ...(await readFolder(directory)), directory, commit: await commitOfFolder(directory), uploads: new Map() };
  } catch (cause) {
    throw cause instanceof SourceFolderError ? new SourcePathError(object, cause.message, { cause }) : cause;
  }
}

/** Asks the store first, because an unchanged folder is only compressed if the store lacks it. */
async function store({ known, pack, leftOut }: Folder, send: SendUpload, signal?: AbortSignal): Promise<ArtifactRef> {
  // The name is fixed, so that a checkout in another directory deploys the same Workflow.
  const description = { name: "source", type: "Directory" } as const;
  const stored = known && (await send(known, signal)).stored;
  if (known && stored) return { ...description, ...stored, ...known };

  return uploadArtifact({ content: await pack(), description, leftOut }, send, { signal });
}

async function send(folder: Folder, runtime: string, workflow: string, context: UploadContext): Promise<ArtifactRef> {
  const { directory, files } = folder;
  const artifact = await store(folder, asWorkflowSource(context.upload(runtime)), context.signal);
  if (context.report === undefined) {
    warnAboutLeftOut(directory, folder);
  } else {
    const count = files.length === 1 ? "1 file" : `${files.length} files`;
    const done = `Uploaded ${count} (${size(artifact.sizeBytes)}) from ${directory} as the source of Workflow ${workflow}`;
    context.report([done, describeLeftOut(folder)].filter(Boolean).join("; "));
  }

  return artifact;
}
