import { type Static, Type } from "@sinclair/typebox";
import { MapOf } from "../schema/kind.ts";

export const maxReadFilesLength = 8192;
export const maxReadConfigMapKeys = 64;
export const maxReadInstallations = 64;

export const Reads = Type.Object(
  {
    source: Type.Optional(
      Type.Object(
        {
          listing: Type.String({ description: "Hash of the sorted paths of the source's files.", maxLength: 16 }),
          opened: Type.String({
            description: "Positions of the opened files in that list. A set with many ranges is compressed.",
            maxLength: maxReadFilesLength,
          }),
        },
        { description: "The files of the source that were opened. If it is not set, any file may have been opened." },
      ),
    ),
    configMaps: Type.Optional(
      MapOf(Type.String({ maxLength: 16 }), {
        description: "Hashes of the ConfigMap values that were used, by `NAME/KEY`.",
        maxProperties: maxReadConfigMapKeys,
      }),
    ),
    installations: Type.Optional(
      Type.Array(Type.String({ maxLength: 16 }), {
        description: "Hashes of the entries in the artifact store from which the packages came.",
        maxItems: maxReadInstallations,
      }),
    ),
  },
  { description: "What the programs have read. The format is internal to kruntimes." },
);
export type Reads = Static<typeof Reads>;
