import { finished, Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { Type } from "@sinclair/typebox";
import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { badRequest } from "#kube/transport.ts";
import { addRoute } from "#process/routes.ts";
import { imageTypeOf, maxDirectoryBytes, maxImageBytes, maxTextBytes } from "../previews.ts";
import { DirectoryListing } from "../schemas.ts";
import { type ArtifactFile, fileIn, listFiles, tooLarge } from "./artifact-files.ts";
import {
  type ArtifactDeps,
  type ArtifactPath,
  attachment,
  findEntry,
  notFound,
  streamArtifact,
} from "./artifact-stream.ts";
import type { CallerOf } from "./authentication.ts";

/**
 * In an `img` element, an SVG file cannot run scripts or load other files. As an attachment, it never becomes a page.
 * This policy is for a browser that displays the file anyway.
 */
const imagePolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'none'; sandbox";

const PreviewQuery = Type.Object({
  file: Type.Optional(Type.String({ description: "The path of a file in a directory artifact.", maxLength: 4096 })),
  digest: Type.Optional(
    Type.String({ description: "If set, the request fails if the artifact has another digest.", maxLength: 71 }),
  ),
});

/** Adds the routes with which the page shows artifacts. The contents of an artifact are untrusted. */
export function addArtifactPreviewRoutes(app: FastifyInstance, callerOf: CallerOf, deps: ArtifactDeps): void {
  async function find(request: FastifyRequest<{ Params: ArtifactPath }>, reply: FastifyReply, digest?: string) {
    const caller = await callerOf(request);
    deps.limits.hold("stream", caller, reply.raw);
    const entry = await findEntry(caller.client, request.params);
    const { ref } = entry;
    if (digest !== undefined && digest !== ref.digest) throw notFound(`artifact ${ref.name} has been replaced`);
    if (ref.type === "Directory" && ref.sizeBytes > maxDirectoryBytes) throw tooLarge(ref.name, maxDirectoryBytes);

    const open = async () => {
      const body = await streamArtifact(caller, entry, deps);
      // A preview may need only the start of the artifact.
      finished(reply.raw, () => body.destroy());
      return body;
    };

    return { ref, open };
  }

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/artifact-files/:resource/:namespace/:name/*",
      operationId: "listArtifactFiles",
      summary: "Lists the files in a directory artifact",
      query: Type.Pick(PreviewQuery, ["digest"]),
      responses: { 200: { description: "The files, in the order of the archive.", schema: DirectoryListing } },
    },
    async (request, reply) => {
      const { ref, open } = await find(request, reply, request.query.digest);
      if (ref.type !== "Directory") throw badRequest(`artifact ${ref.name} is not a directory`);
      return listFiles(ref.name, await open());
    },
  );

  addRoute(
    app,
    {
      method: "GET",
      url: "/api/artifact-previews/:resource/:namespace/:name/*",
      operationId: "getArtifactPreview",
      summary: "Returns an image artifact, or the start of any other file",
      query: PreviewQuery,
      responses: { 200: { description: "The contents. An image has its own type.", mediaType: "*/*" } },
    },
    async (request, reply) => {
      const { file: path, digest } = request.query;
      const { ref, open } = await find(request, reply, digest);
      if (ref.type === "File" && path !== undefined) throw badRequest(`artifact ${ref.name} is not a directory`);
      if (ref.type === "File") return sendPreview(reply, { path: ref.name, sizeBytes: ref.sizeBytes, open });
      if (path === undefined) throw badRequest(`artifact ${ref.name} is a directory; set the query parameter file`);
      return sendPreview(reply, await fileIn(ref.name, await open(), path));
    },
  );
}

async function sendPreview(reply: FastifyReply, { path, sizeBytes, open }: ArtifactFile): Promise<FastifyReply> {
  const imageType = imageTypeOf(path);
  if (imageType !== undefined && sizeBytes > maxImageBytes) throw tooLarge(path, maxImageBytes);

  const contents = await open();
  const body = imageType === undefined ? await buffer(firstBytes(contents, maxTextBytes)) : Readable.from(contents);
  return reply
    .header("content-security-policy", imagePolicy)
    .header("content-disposition", attachment(path.slice(path.lastIndexOf("/") + 1)))
    .type(imageType ?? "application/octet-stream")
    .send(body);
}

async function* firstBytes(chunks: AsyncIterable<Uint8Array>, count: number): AsyncGenerator<Uint8Array> {
  let remaining = count;
  for await (const chunk of chunks) {
    yield chunk.subarray(0, remaining);
    remaining -= chunk.length;
    if (remaining <= 0) return;
  }
}
