/** The part of the session protocol that saves a session's files. */
import { Type } from "@sinclair/typebox";
import { ArtifactRef } from "../kinds/artifact-ref.ts";
import { Closed, Count, type Infer, Model, Text } from "../schema/contract.ts";
import { MapOf, Time } from "../schema/kind.ts";
import type { SessionFeature } from "./feature.ts";

export const Snapshot = Model("Snapshot", "A copy of a session's files, from which new sessions can start.", {
  name: Text("The name of the snapshot."),
  labels: MapOf(Type.String(), { description: "The labels of the snapshot." }),
  session: Text("The name of the session whose files were saved."),
  runtime: Text("The name of the Runtime whose artifact store holds the files."),
  sizeBytes: Count("The stored size in bytes."),
  createdAt: Time("When the snapshot was taken, in RFC 3339 format."),
  ttlSeconds: Type.Optional(Count("The number of seconds after its creation before the snapshot is deleted.")),
});
export type Snapshot = Infer<typeof Snapshot>;

export const snapshots = {
  operations: {
    snapshot: Closed(
      {},
      {
        description:
          "Saves the session's files to the artifact store. To keep them, create a SessionSnapshot from the result within an hour.",
      },
    ),
  },
  results: {
    snapshot: Type.Object(
      { runtime: Text("The name of the session's Runtime."), ref: ArtifactRef },
      { description: "Where the session's files were saved." },
    ),
  },
} satisfies SessionFeature;
