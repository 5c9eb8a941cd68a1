import { type Static, Type } from "@sinclair/typebox";
import { Quantity } from "../schema/kind.ts";

export const Limits = (description: string) =>
  Type.Object(
    {
      memory: Type.Optional(Quantity({ description: "Maximum memory of all processes together, such as `512Mi`." })),
      disk: Type.Optional(
        Quantity({ description: "Maximum size of the working, home and temporary directories, such as `2Gi`." }),
      ),
      processes: Type.Optional(Quantity({ description: "Maximum number of processes. Each thread counts as one." })),
    },
    { description },
  );
export type Limits = Static<ReturnType<typeof Limits>>;

export const RunUsage = Type.Object(
  {
    cpuMilliseconds: Type.Integer({ description: "User and system CPU time of all processes.", format: "int64" }),
    peakMemoryBytes: Type.Integer({ description: "Highest memory use of all processes together.", format: "int64" }),
    logRecords: Type.Optional(
      Type.Integer({
        description: "Number of records in the log of a function that was drained. Absent if the agent restarted.",
        format: "int64",
      }),
    ),
  },
  { description: "Resources that the last attempt used. It is set when the Run finishes, unless its Pod was lost." },
);
export type RunUsage = Static<typeof RunUsage>;
