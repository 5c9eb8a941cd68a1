import { type ArtifactLifetime, artifactState, callerOf, describeLifetime, lifetimeOf } from "#api/artifact-expiry.ts";
import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import type { Run } from "#api/kinds/run.ts";
import type { WorkflowRun } from "#api/kinds/workflow-run.ts";
import { pathTo } from "../browser/api.ts";
import { now } from "../browser/clock.ts";
import { useFetched } from "../live/fetched.ts";
import { sizeOf } from "../model/sizes.ts";

/** Outputs by name. */
export function Outputs({ of = {} }: { readonly of: Readonly<Record<string, string>> | undefined }) {
  const all = Object.entries(of);
  if (all.length === 0) return null;
  return (
    <section class="values" aria-label="Outputs">
      <h3>Outputs</h3>
      <dl>
        {all.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              <code>{value}</code>
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}

interface ArtifactsProps {
  readonly title?: string;
  readonly resource: "runs" | "workflowruns";
  readonly namespace: string;
  readonly name: string;
  /** The object that lists the artifacts, if the page watches it. */
  readonly holder?: Run | WorkflowRun;
  /** Keyed by download path, which is `job/artifact`, or `artifact` for a Run. */
  readonly artifacts: readonly (readonly [path: string, ref: ArtifactRef])[];
}

/** Lists stored artifacts for download. */
export function Artifacts({ title = "Artifacts", resource, namespace, name, holder, artifacts }: ArtifactsProps) {
  const isTopLevel = holder !== undefined && callerOf(holder) === undefined;
  const lifetimePath = pathTo("artifact-lifetime", resource, namespace, name);
  const fetched = useFetched<ArtifactLifetime>(isTopLevel || artifacts.length === 0 ? [] : [lifetimePath]);
  if (artifacts.length === 0) return null;
  const lifetime = isTopLevel ? lifetimeOf(holder) : (fetched.get(lifetimePath)?.value ?? {});
  const time = now();
  return (
    <section class="values" aria-label={title}>
      <h3>{title}</h3>
      <ul>
        {artifacts.map(([path, ref]) => {
          const note = describeLifetime(ref, lifetime, time);
          return (
            <li key={path}>
              {artifactState(ref, lifetime, time) === "Available" ? (
                <a
                  href={`${pathTo("artifacts", resource, namespace, name)}/${path.split("/").map(encodeURIComponent).join("/")}`}
                  download
                  title={ref.digest}
                >
                  {path}
                </a>
              ) : (
                path
              )}{" "}
              <small>
                {sizeOf(ref.sizeBytes)}
                {ref.type === "Directory" && ", directory as a tar.gz archive"}
                {note !== "" && `, ${note}`}
              </small>
            </li>
          );
        })}
      </ul>
    </section>
  );
}
