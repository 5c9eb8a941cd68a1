import type { ArtifactRef } from "#api/kinds/artifact-ref.ts";
import { pathTo } from "../browser/api.ts";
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
  /** Keyed by download path, which is `job/artifact`, or `artifact` for a Run. */
  readonly artifacts: readonly (readonly [path: string, ref: ArtifactRef])[];
}

/** Lists stored artifacts for download. */
export function Artifacts({ title = "Artifacts", resource, namespace, name, artifacts }: ArtifactsProps) {
  if (artifacts.length === 0) return null;
  return (
    <section class="values" aria-label={title}>
      <h3>{title}</h3>
      <ul>
        {artifacts.map(([path, { type, sizeBytes, digest }]) => (
          <li key={path}>
            <a
              href={`${pathTo("artifacts", resource, namespace, name)}/${path.split("/").map(encodeURIComponent).join("/")}`}
              download
              title={digest}
            >
              {path}
            </a>{" "}
            <small>
              {sizeOf(sizeBytes)}
              {type === "Directory" && ", directory as a tar.gz archive"}
            </small>
          </li>
        ))}
      </ul>
    </section>
  );
}
