import { isObject } from "#util/json.ts";
import type { ArtifactRef } from "../kinds/artifact-ref.ts";

/** Returns the artifact references among the inputs of a run, by name. All other inputs are scalars. */
export const inputArtifacts = (inputs: Readonly<Record<string, unknown>> = {}): [string, ArtifactRef][] =>
  Object.entries(inputs).filter(
    (entry): entry is [string, ArtifactRef] => isObject(entry[1]) && isObject(entry[1].location),
  );
