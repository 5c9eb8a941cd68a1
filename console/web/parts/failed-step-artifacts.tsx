import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { pathTo } from "../browser/api.ts";
import { useFetched } from "../live/fetched.ts";
import { Artifacts } from "./artifacts.tsx";
import type { FinishedStep } from "./step-reports.tsx";

interface Props {
  readonly namespace: string;
  readonly steps: readonly FinishedStep[];
  /** The maximum number of failed steps to look at. A job's page lists the files of its own steps. */
  readonly limit: number;
}

/** Lists the files of failed and cancelled steps. They are not artifacts of the job, so they are read from the Runs. */
export function FailedStepArtifacts({ namespace, steps, limit }: Props) {
  const failed = ["Failed", "Cancelled"]
    .flatMap((phase) => steps.filter(({ step }) => step.phase === phase))
    .slice(0, limit)
    .map((one) => ({ ...one, path: pathTo("run-artifacts", namespace, one.log.runName) }));
  const fetched = useFetched<ArtifactRef[]>(failed.map(({ path }) => path));
  return (
    <>
      {failed.map(({ job, step, log, path }) => (
        <Artifacts
          key={path}
          title={`Files of the ${step.phase.toLowerCase()} step ${job.label} › ${step.title}`}
          resource="runs"
          namespace={namespace}
          name={log.runName}
          artifacts={(fetched.get(path)?.value ?? []).map((ref) => [ref.name, ref] as const)}
        />
      ))}
    </>
  );
}
