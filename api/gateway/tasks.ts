/** The requests and responses of the gateway's routes for tasks and sessions. */
import { Type } from "@sinclair/typebox";
import { RunSpec } from "../kinds/run.ts";
import { runPhases } from "../runs/phases.ts";
import { Closed, Count, Flag, type Infer, Model, PassThrough, Text } from "../schema/contract.ts";
import { Enum, MapOf, Time } from "../schema/kind.ts";

export const Artifact = Model("Artifact", "A file or directory that a task has stored.", {
  name: Text("The name under which you download the artifact."),
  type: Enum(["File", "Directory"], {
    description: "`File` or `Directory`. A directory is stored as a gzip-compressed tar archive.",
  }),
  sizeBytes: Count("The size of the stored file or archive, in bytes."),
  digest: Text("The digest of the contents: `sha256:` followed by 64 hexadecimal digits."),
  contentType: Type.Optional(
    Type.String({ description: "The media type of the contents.", "x-python-compare": false }),
  ),
});
export type Artifact = Infer<typeof Artifact>;

const TaskUsage = Model("TaskUsage", "The resources that the last attempt of a task used.", {
  cpuMilliseconds: Count("The user and system CPU time of all processes."),
  peakMemoryBytes: Count("The highest memory use of all processes together."),
});

export const Task = Model(
  "Task",
  "The state of a task at one point in time. It does not update when the task changes.",
  {
    name: Text("The name of the task's Run."),
    namespace: Text("The namespace of the task's Run."),
    phase: Enum(runPhases, {
      description: "`Pending`, `Scheduled` or `Running`, and finally `Succeeded`, `Failed`, `Timeout` or `Cancelled`.",
    }),
    done: Flag("Whether the task has finished, successfully or not."),
    reason: Type.Optional(Text("A machine-readable reason for the phase.")),
    message: Type.Optional(Text("A human-readable explanation of the phase.")),
    exitCode: Type.Optional(
      Type.Integer({ description: "The exit code of the last attempt, if its program exited without being killed." }),
    ),
    outputs: MapOf(Type.String(), {
      description: "The values that the program wrote to the file `$KRUNTIME_OUTPUTS`.",
    }),
    artifacts: Type.Array(Artifact, { description: "The artifacts that the task has stored." }),
    startTime: Type.Optional(Time("The time at which the task started.")),
    completionTime: Type.Optional(Time("The time at which the task finished.")),
    labels: MapOf(Type.String(), { description: "The labels of the task's Run." }),
    usage: Type.Optional(TaskUsage),
    succeeded: Type.Boolean({
      description: "Whether the phase is `Succeeded`.",
      "x-python-property": 'self.phase == "Succeeded"',
    }),
  },
);
export type Task = Infer<typeof Task>;

export const LogLine = Model("LogLine", "A line that a task or function has printed.", {
  stream: Enum(["stdout", "stderr", "system"], {
    description: "`stdout`, `stderr`, or `system` for messages from kruntimes.",
  }),
  message: Text("The text of the line, without its newline."),
  time: Type.Optional(Time("The timestamp of the line.")),
  partial: Type.Boolean({
    description: "Whether the line has no newline yet. A long line continues in the next item of the same stream.",
    default: false,
    "x-python-compare": false,
  }),
});
export type LogLine = Infer<typeof LogLine>;

/** The body that creates a task or a session. */
export const RunRequest = PassThrough(
  RunSpec,
  {
    metadata: Type.Optional(
      Closed(
        {
          name: Type.Optional(Text("The name of the Run. By default, a name is generated.")),
          labels: Type.Optional(MapOf(Type.String(), { description: "The labels of the Run." })),
          annotations: Type.Optional(MapOf(Type.String(), { description: "The annotations of the Run." })),
        },
        { description: "The metadata of the Run." },
      ),
    ),
  },
  {
    title: "RunSpec",
    "x-expected": 'the spec of a Run as JSON, for example {"runtime": "bash", "source": {"inline": "echo hello"}}',
  },
);
export type RunRequest = Infer<typeof RunRequest>;

/** The query of a route that can wait before it responds. @param event what the route waits for */
export const WaitQuery = (event: string) =>
  Type.Object({
    wait: Type.Optional(Text(`How long to wait for ${event} before responding, such as 30s. The maximum is 60s.`)),
  });

export const IdempotencyHeaders = Type.Object({
  "idempotency-key": Type.Optional(
    Type.String({
      description: "If you repeat a request with the same key, the task, session or run is created only once.",
      pattern: "^[A-Za-z0-9_.:+/=-]{1,255}$",
      "x-expected": "1 to 255 letters, digits or any of . : + / = _ -",
    }),
  ),
});
