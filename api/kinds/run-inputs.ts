/** What the program of a Run starts with: a workspace, environment variables, artifacts and packages. */

import { type Static, Type } from "@sinclair/typebox";
import { variableName } from "../runs/environment.ts";
import { AtomicList, DataKey, Duration, Enum, ListMap, ObjectName } from "../schema/kind.ts";
import { patterns } from "../schema/patterns.ts";
import { ArtifactRef } from "./artifact-ref.ts";

export const WorkspaceReference = Type.Object(
  {
    name: ObjectName("Name of the workspace, in the namespace of the Run."),
    kind: Type.Optional(
      Enum(["PersistentWorkspace"], { description: "Kind of the workspace.", default: "PersistentWorkspace" }),
    ),
    apiGroup: Type.Optional(
      Enum(["kruntimes.io/v1alpha1"], {
        description: "API group and version of the workspace.",
        default: "kruntimes.io/v1alpha1",
      }),
    ),
  },
  {
    description:
      "Workspace in which the Run executes. A workspace does not isolate its users, so they must trust each other.",
  },
);

export const EnvVar = Type.Object(
  {
    name: Type.String({
      description: "Name of the variable. Names that begin with `KRUNTIME_` are reserved.",
      minLength: 1,
      maxLength: 256,
      pattern: variableName.source,
    }),
    value: Type.Optional(Type.String({ description: "Value of the variable.", maxLength: 122880 })),
    valueFrom: Type.Optional(
      Type.Object(
        {
          secretKeyRef: Type.Optional(
            KeyRef("Selects a key of a Secret. The Secret must be listed in the Runtime's `spec.secrets`."),
          ),
          configMapKeyRef: Type.Optional(
            KeyRef("Selects a key of a ConfigMap. The ConfigMap must be listed in the Runtime's `spec.configMaps`."),
          ),
        },
        {
          description: "Reads the value from a Secret or ConfigMap, which must be listed in the Runtime's spec.",
          "x-kubernetes-validations": [
            {
              rule: "has(self.secretKeyRef) != has(self.configMapKeyRef)",
              message: "exactly one of secretKeyRef and configMapKeyRef must be set",
            },
          ],
        },
      ),
    ),
  },
  {
    "x-kubernetes-validations": [
      { rule: "!(has(self.value) && has(self.valueFrom))", message: "value and valueFrom are mutually exclusive" },
    ],
  },
);
export type EnvVar = Static<typeof EnvVar>;

export function KeyRef(description: string) {
  return Type.Object(
    {
      name: ObjectName("Name of the Secret or ConfigMap."),
      key: DataKey(
        "Key to read. Its value must be UTF-8 text without null bytes, so encode binary data as base64. The variable's name and value can have 128 KiB together.",
      ),
      optional: Type.Optional(
        Type.Boolean({ description: "If true, the variable is omitted when the object or the key does not exist." }),
      ),
    },
    { description },
  );
}

export const RunArtifactInput = Type.Object({
  ref: ArtifactRef,
  path: Type.String({
    description: "Destination path of the artifact, relative to the working directory.",
    minLength: 1,
    maxLength: 4096,
    pattern: patterns.inputPath,
  }),
  initial: Type.Optional(
    Type.Boolean({
      description:
        "If true, the artifact has the initial files of the working directory. A workspace gets them only once, so later Runs and attempts keep any changes. The input must be the first input, a directory, and have the path `.`. Files without a modification time get `ref.modifiedAt`.",
    }),
  ),
});
export type RunArtifactInput = Static<typeof RunArtifactInput>;

const PackageSets = (description: string) =>
  AtomicList(Type.String({ pattern: patterns.plainName, maxLength: 100 }), {
    description,
    maxItems: 32,
  });

export const RunInstall = Type.Object(
  {
    language: Enum(["python", "node"], { description: "Language whose dependencies are installed." }),
    file: Type.Optional(
      Type.String({
        description:
          "Path of the dependency file in the source, such as `src/requirements.txt`, `api/pyproject.toml` or `web/package.json`. By default, the file is in the top directory. Steps always start in the top directory. If a `package.json` belongs to a workspace, the whole workspace is installed. A Python lock file or `requirements.txt` can have 8 MiB, and another requirements file 1 MiB.",
        minLength: 1,
        maxLength: 1024,
      }),
    ),
    groups: Type.Optional(
      PackageSets(
        "Python dependency groups to install, such as `dev`. Their versions are resolved together, and a group that cannot be installed is an error. An empty list installs none. If not set, the default groups of uv or Poetry add their packages, and cause only a warning if they cannot be installed.",
      ),
    ),
    extras: Type.Optional(PackageSets("Extras of the Python project to install. Defaults to none.")),
    timeout: Type.Optional(
      Duration(
        "Maximum duration of the installation. The timeout of the step starts afterwards, but the timeouts of the job and the WorkflowRun include the installation. Defaults to 10m.",
      ),
    ),
    env: Type.Optional(
      ListMap(EnvVar, ["name"], {
        description:
          "Environment variables for the installer, such as `PIP_INDEX_URL`. The program does not receive them.",
        maxItems: 32,
      }),
    ),
  },
  {
    description:
      "Installs the dependencies of the project in the `initial` artifact input. Tasks with the same dependencies share one installation.",
  },
);
export type RunInstall = Static<typeof RunInstall>;
