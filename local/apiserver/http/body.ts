import { LineCounter, parseDocument } from "yaml";
import { unsupportedMediaType } from "#apiserver/errors.ts";
import { badRequest, type StatusError } from "#kube/transport.ts";
import { errorMessage } from "#util/error-message.ts";
import { isTextDeeper, maxJsonDepth } from "#util/json.ts";
import { checkYamlLimits } from "#util/yaml-limits.ts";
import { duplicateFields, memberOffsets } from "./duplicates.ts";

/** Media types of bodies that are read for every kind. */
const bodyTypes = ["application/json", "application/yaml"];

/** A parsed request body. */
export interface Body {
  /** Undefined for an empty body. */
  readonly value: unknown;
  /** The API server's messages for duplicate fields. The last value wins. */
  readonly duplicates: () => readonly string[];
  /** The offsets of each member, with two for a duplicate. Available only for JSON. */
  readonly offsets?: () => ReadonlyMap<string, readonly number[]>;
}

const without = (value: unknown): Body => ({ value, duplicates: () => [] });

/** The API server's message for a duplicate field. */
export const duplicateText = (path: string): string => `duplicate field ${JSON.stringify(path)}`;

/**
 * Reads a request body.
 *
 * @param contentType the media type without parameters
 * @throws StatusError 400 if the body cannot be parsed, or 415 for an unsupported type
 */
export async function readBody(method: string, bytes: Buffer, contentType: string): Promise<Body> {
  if (bytes.length === 0) return without(undefined);
  if (contentType === "application/vnd.kubernetes.protobuf" && method !== "PATCH")
    return without(await readProtobuf(bytes));

  const text = bytes.toString("utf8");
  // Patches are parsed as JSON regardless of their media type. The verb decides which types it accepts.
  if (method === "PATCH") return contentType === "application/apply-patch+yaml" ? readYaml(text) : readJson(text);

  switch (contentType) {
    case "application/json":
      return readJson(text);
    case "application/yaml":
      return readYaml(text);
    default:
      throw unsupportedMediaType(bodyTypes);
  }
}

function readJson(text: string): Body {
  // This is the limit of `copyJson`. It is checked first, because later steps are recursive.
  if (isTextDeeper(text, maxJsonDepth + 1)) throw badRequest("json: exceeded max depth");

  try {
    const offsets = () => memberOffsets(text);
    const value = finite(JSON.parse(text));
    return { value, duplicates: () => duplicateFields(offsets()).map(duplicateText), offsets };
  } catch (error) {
    throw badRequest(`the body is not valid JSON: ${errorMessage(error)}`);
  }
}

async function readProtobuf(bytes: Buffer): Promise<unknown> {
  // Only Go clients send protobuf, so most clusters never load the library.
  const { decodeProtobuf, UnknownMessageError } = await import("./protobuf/decode.ts");
  try {
    return decodeProtobuf(bytes);
  } catch (error) {
    if (!(error instanceof UnknownMessageError))
      throw badRequest(`the body is not a Kubernetes protobuf message: ${errorMessage(error)}`);
    throw unsupportedMediaType(bodyTypes, `${error.message} cannot be sent as protobuf to the local cluster`);
  }
}

function readYaml(text: string): Body {
  const lineCounter = new LineCounter();
  const document = parseYaml(text, lineCounter);
  const problem = document.errors.find(({ code }) => code !== "DUPLICATE_KEY");
  if (problem !== undefined)
    throw invalidYaml(`${problem.message} at line ${lineCounter.linePos(problem.pos[0]).line}`);

  const duplicates = document.errors.map(({ pos }) => {
    const { line } = lineCounter.linePos(pos[0]);
    const key = /^\s*["']?([^"':]+)/.exec(text.slice(pos[0]))?.[1]?.trim() ?? "";
    return `line ${line}: key ${JSON.stringify(key)} already set in map`;
  });
  document.errors = [];
  try {
    return { value: finite(document.toJS()), duplicates: () => duplicates };
  } catch (error) {
    throw invalidYaml(error);
  }
}

function parseYaml(text: string, lineCounter: LineCounter) {
  try {
    checkYamlLimits(text);
    // A list used as a key would become a string that doubles with each level. Pretty errors each copy their line,
    // however many errors there are.
    return parseDocument(text, { strict: true, uniqueKeys: true, stringKeys: true, prettyErrors: false, lineCounter });
  } catch (error) {
    throw invalidYaml(error);
  }
}

const invalidYaml = (error: unknown): StatusError => badRequest(`the body is not valid YAML: ${errorMessage(error)}`);

/**
 * Returns the value unchanged.
 *
 * @throws RangeError for a number that JSON cannot represent, which would be stored as null
 */
function finite(value: unknown): unknown {
  // A set visits each list or map once, even if a YAML alias refers to its own anchor.
  const containers = new Set<object>([[value]]);
  for (const container of containers) {
    for (const member of Object.values(container)) {
      if (typeof member === "number" && !Number.isFinite(member))
        throw new RangeError(`the number ${member} is out of range`);
      if (typeof member === "object" && member !== null) containers.add(member);
    }
  }

  return value;
}
