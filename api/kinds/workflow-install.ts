import { type Static, Type } from "@sinclair/typebox";
import { AnyValue, boundOf, MapOf } from "../schema/kind.ts";
import { RunInstall } from "./run-inputs.ts";

export const WorkflowInstall = Type.Object(
  {
    ...RunInstall.properties,
    env: Type.Optional(
      MapOf(AnyValue(), {
        description:
          "Environment variables for the installer, such as `PIP_INDEX_URL`. Steps do not receive them. Each value is a literal, `${{ secrets.NAME }}` or `{valueFrom: ...}`.",
        maxProperties: boundOf(RunInstall.properties.env),
      }),
    ),
  },
  {
    description:
      "Installs the dependencies of the source's project once, for all jobs that do not set `source`. Jobs that need the same packages wait for one installation. The job's limits on memory and processes also apply to the installer.",
  },
);
export type WorkflowInstall = Static<typeof WorkflowInstall>;
