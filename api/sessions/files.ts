/** The part of the session protocol that reads and changes files. */
import { Type } from "@sinclair/typebox";
import { Closed, Count, Flag, type Infer, Model, Text } from "../schema/contract.ts";
import { Enum, Time } from "../schema/kind.ts";
import { OperationId, type SessionFeature, SessionPath } from "./feature.ts";

export const SessionFile = Model("SessionFile", "A file, directory or link in a session.", {
  name: Text("The name of the file, without its directory."),
  kind: Enum(["File", "Directory", "Symlink", "Other"], { description: "`File`, `Directory`, `Symlink` or `Other`." }),
  sizeBytes: Count("The size in bytes."),
  mode: Count("The permission bits."),
  modifiedAt: Time("The time of the last change, in RFC 3339 format."),
  uid: Type.Optional(Count("The ID of the user that owns the file.")),
  gid: Type.Optional(Count("The ID of the group that owns the file.")),
  target: Type.Optional(Text("The target of a symbolic link.")),
  validName: Type.Optional(
    Type.Literal(false, {
      description:
        "False if the name is not valid UTF-8. `name` then has U+FFFD for the invalid bytes, and cannot be used in a path.",
    }),
  ),
});
export type SessionFile = Infer<typeof SessionFile>;

export const FileEvent = Model("FileEvent", "A change in a watched directory.", {
  type: Enum(["Created", "Modified", "Removed", "Dropped"], {
    description:
      "`Created`, `Modified` or `Removed`. `Dropped` means that changes in the directory `path` are not reported or were lost, so list it to see its state.",
  }),
  path: Text("The path relative to the watched directory, which itself is `.`."),
  kind: SessionFile.properties.kind,
});
export type FileEvent = Infer<typeof FileEvent>;

export const SkippedEntry = Model(
  "SkippedEntry",
  "An entry of a folder that was not copied, such as a link or a socket.",
  {
    path: Text("The path of the entry in the source."),
    reason: Text("Why the entry was skipped."),
  },
);
export type SkippedEntry = Infer<typeof SkippedEntry>;

export const FolderResult = Model("FolderResult", "The result of uploading or downloading a folder.", {
  fileCount: Count("The number of files that were copied."),
  sizeBytes: Count("The total size of those files."),
  skipped: Type.Array(SkippedEntry, { description: "The entries that were skipped." }),
});
export type FolderResult = Infer<typeof FolderResult>;

const file = SessionPath("The path of the file.");
const directory = SessionPath("The path of the directory.");
const fromTo = { from: SessionPath("The existing path."), to: SessionPath("The new path.") };
const watcher = { id: OperationId("The ID of the `createWatcher` operation.") };

export const files = {
  operations: {
    readFile: Closed(
      {
        path: file,
        offset: Type.Optional(Count("The first byte to read. Defaults to 0.")),
        length: Type.Optional(Count("The maximum number of bytes to read.")),
      },
      { description: "Returns the contents of a file as output." },
    ),
    writeFile: Closed(
      {
        path: file,
        mode: Type.Optional(Count("The permission bits of the file.")),
        append: Type.Optional(Flag("Whether to add the contents to the existing file.")),
      },
      {
        description:
          "Writes the contents that arrive in `input` messages. Readers see either the old or the new file, never a partial file.",
      },
    ),
    listFiles: Closed(
      {
        path: directory,
        limit: Type.Optional(Type.Integer({ description: "The size of a page.", minimum: 1, maximum: 10_000 })),
        after: Type.Optional(Text("The value of `next` in the previous page.")),
      },
      { description: "Lists a directory." },
    ),
    stat: Closed(
      { path: file, followLinks: Type.Optional(Flag("Whether to describe the target of a link instead of the link.")) },
      { description: "Describes a file, directory or link." },
    ),
    watch: Closed(
      {
        path: directory,
        recursive: Type.Optional(Flag("Whether to watch subdirectories too.")),
        exclude: Type.Optional(
          Type.Array(
            Type.String({
              pattern: "^[^/*]{1,255}$",
              "x-expected": "an exact file name, without a slash or a wildcard",
            }),
            {
              description: "Names of files and directories to ignore at any depth.",
              maxItems: 100,
            },
          ),
        ),
      },
      {
        description:
          "Reports changes in a directory until it is cancelled. Each chunk of output is a JSON array of `FileEvent` objects. The first array is empty, and means that the watch is ready.",
      },
    ),
    createWatcher: Closed(
      { path: directory, recursive: Type.Optional(Flag("Whether to watch subdirectories too.")) },
      { description: "Starts a watch for a client that polls instead of staying connected." },
    ),
    readWatcher: Closed(watcher, {
      description:
        "Reports the changes since the last `readWatcher`. Each chunk of output is a JSON array of `FileEvent` objects.",
    }),
    removeWatcher: Closed(watcher, { description: "Ends a watch that `createWatcher` started." }),
    makeDirectory: Closed({ path: directory }, { description: "Creates a directory and its parents." }),
    remove: Closed({ path: file }, { description: "Removes a file, or a directory with its contents." }),
    rename: Closed(fromTo, { description: "Moves a file or directory." }),
    copy: Closed(fromTo, { description: "Copies a file or directory." }),
    extract: Closed(
      { path: directory },
      {
        description:
          "Unpacks a tar archive into a directory. The archive arrives in `input` messages, and may be compressed with gzip.",
      },
    ),
  },
  results: {
    files: Type.Array(SessionFile, { description: "One page of a directory." }),
    file: SessionFile,
    next: Text("Set if there are more files. Pass it as `after` to get the next page."),
    sizeBytes: Count("The total size of a file that was read."),
  },
} satisfies SessionFeature;
