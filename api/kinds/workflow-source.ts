/** The schemas for the files that the jobs of a Workflow start with. */

import { type Static, Type } from "@sinclair/typebox";
import { AtomicList, Described, Enum, ObjectName } from "../schema/kind.ts";
import { ArtifactRef } from "./artifact-ref.ts";
import { GitSource } from "./git-source.ts";
import { WorkflowInstall } from "./workflow-install.ts";

const FolderCommit = Type.String({
  description:
    "The Git commit that the folder had when it was uploaded, followed by `-dirty` if it had uncommitted changes. `krt` and the SDKs set this field, which is only for display.",
  maxLength: 80,
});

export const WorkflowSource = Type.Object(
  {
    path: Type.Optional(
      Type.String({
        description:
          "A folder, relative to the Workflow's file. `krt` and the SDKs upload the folder, and replace this field with `artifact`. An unchanged folder is not sent again. The cluster rejects a Workflow that still has this field. If all jobs that get the source have an expression in `runs-on`, the upload requires `list` on `runtimes` and a namespace with one artifact store, and cannot use the gateway.",
        minLength: 1,
        maxLength: 4096,
      }),
    ),
    git: Type.Optional(GitSource),
    artifact: Type.Optional(Described(ArtifactRef, "The stored folder, as an artifact of type `Directory`.")),
    commit: Type.Optional(FolderCommit),
    install: Type.Optional(WorkflowInstall),
  },
  { description: "Files that every job gets in its working directory before its first step." },
);
export type WorkflowSource = Static<typeof WorkflowSource>;

export const JobSource = Enum(["none", "files"], {
  description:
    "How much of the Workflow's `source` the job gets. With `none`, it starts in an empty directory. With `files`, it gets the files, but no installed packages. By default, it gets both.",
});

export const RunSources = AtomicList(
  Type.Object({
    workflow: ObjectName("Name of the Workflow that declares the source."),
    artifact: Described(ArtifactRef, "The stored folder."),
    commit: Type.Optional(FolderCommit),
  }),
  {
    description:
      "The uploaded sources of the run's Workflow and of all Workflows that it can call, as they were when the run started.",
    // A run has its own Workflow, and uses up to 100 others.
    maxItems: 101,
  },
);
export type RunSources = Static<typeof RunSources>;
