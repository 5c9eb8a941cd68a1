/** Reads the actions and the called workflows that a GitHub workflow uses, from its own repository and from others. */

import type { ActionDefinition, GithubWorkflow } from "#add-ons/github/file/model.ts";
import { parseAction } from "#add-ons/github/file/parse.ts";
import { type Origin, originOf, parseReference, usedActions } from "#add-ons/github/file/references.ts";
import { decodeText } from "#util/text-file.ts";
import type { Download, InputFiles } from "../environment.ts";

/**
 * The maximum number of actions that are read for one repository. Any further actions are read when their steps run.
 */
const maxActions = 500;

export type Source = { readonly text: string } | { readonly error: string };

const definitionIn = (text: string) => parseAction(text) ?? "its action.yml is not valid";

/** Downloads each repository once, and reads each action once. */
export class Sources {
  readonly #directory: string;
  readonly #server: string;
  readonly #files: InputFiles;
  readonly #downloads = new Map<string, Promise<Download>>();
  readonly #actions = new Map<string, ActionDefinition | string | undefined>();

  /** @param directory the root of the workflow's repository */
  constructor(directory: string, server: string, files: InputFiles) {
    this.#directory = directory;
    this.#server = server;
    this.#files = files;
  }

  /** Returns an action that {@link readActions} has read, or why it could not be read, by its full name. */
  readonly action = (uses: string): ActionDefinition | string | undefined => this.#actions.get(uses);

  /** Reads the actions of a workflow, and the actions that those use. */
  async readActions(file: GithubWorkflow | ActionDefinition, origin: Origin | undefined): Promise<void> {
    const reading = usedActions(file, origin).map(async (uses) => {
      if (this.#actions.has(uses) || this.#actions.size >= maxActions) return;

      this.#actions.set(uses, undefined);
      const definition = await this.#readAction(uses);
      this.#actions.set(uses, definition);
      if (typeof definition !== "string") await this.readActions(definition, originOf(uses));
    });
    await Promise.all(reading);
  }

  async #readAction(uses: string): Promise<ActionDefinition | string> {
    const actionYml = await this.read(uses, "action.yml");
    if ("text" in actionYml) return definitionIn(actionYml.text);

    const other = await this.read(uses, "action.yaml");
    if ("text" in other) return definitionIn(other.text);

    const hasDockerfile = "text" in (await this.read(uses, "Dockerfile"));
    return hasDockerfile ? { using: "docker", hasPre: false, hasPost: false, steps: [] } : actionYml.error;
  }

  /**
   * @param uses the full name of a workflow or an action
   * @param name a file in the action's directory
   */
  async read(uses: string, name?: string): Promise<Source> {
    const reference = parseReference(uses);
    if (reference === undefined || reference.kind === "docker" || reference.path.split("/").includes(".."))
      return { error: "the value of uses is not valid" };

    const root = reference.kind === "local" ? { directory: this.#directory } : await this.#download(reference);
    if ("error" in root) return root;

    const path = [reference.path.replace(/\/+$/, ""), name].filter(Boolean).join("/");
    const bytes = await this.#files.read(`${root.directory}/${path}`).catch(() => undefined);
    const text = bytes && decodeText(bytes);
    if (text !== undefined) return { text };
    return {
      error: bytes === undefined ? `the repository has no readable file ${path}` : `${path} is not valid UTF-8`,
    };
  }

  #download({ repository, ref }: Origin): Promise<Download> {
    const key = `${repository}@${ref}`;
    const download = this.#downloads.get(key) ?? this.#files.download(this.#server, repository, ref);
    this.#downloads.set(key, download);
    return download;
  }
}
