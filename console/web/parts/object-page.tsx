import type { ComponentChildren } from "preact";
import { archivable } from "#api/archive/api.ts";
import type { KubeObject } from "#api/meta.ts";
import type { Watchable } from "#console/protocol.ts";
import { pathTo } from "../browser/api.ts";
import { useTitle } from "../browser/page.ts";
import { useFetched } from "../live/fetched.ts";
import { useObject } from "../live/objects.ts";
import { listPath } from "../model/paths.ts";
import { views } from "../model/views.ts";
import { ArchiveError, ErrorMessage } from "./error-message.tsx";

interface Props<T extends KubeObject> {
  readonly resource: Watchable & keyof typeof views;
  readonly namespace: string;
  readonly name: string;
  /** Rendered in addition to the message that the object was not found. */
  readonly notFound?: ComponentChildren;
  readonly children: (object: T) => ComponentChildren;
}

/** Shows the live page of one object, or explains why it is unavailable. */
export function ObjectPage<T extends KubeObject>(props: Props<T>) {
  const { resource, namespace, name, children } = props;
  useTitle(`${name} · ${namespace}`);
  const { object, isMissing, error } = useObject<T>({ resource, namespace, name });
  return (
    <main id="main">
      <p class="crumbs">
        <a href={listPath(namespace, resource)}>
          {views[resource]} of {namespace}
        </a>
      </p>
      {error !== undefined && <ErrorMessage error={error} />}
      {object !== undefined
        ? children(object)
        : error === undefined && (isMissing ? <FromArchive {...props} /> : <Loading />)}
    </main>
  );
}

const Loading = () => <p class="dim empty">Loading…</p>;

/** Shows the archived copy of an object that is not in the cluster. */
function FromArchive<T extends KubeObject>({ resource, namespace, name, notFound, children }: Props<T>) {
  const path = pathTo("archive", resource, namespace, name);
  const isArchivable = archivable.some(({ plural }) => plural === resource);
  const fetched = useFetched<T[]>(isArchivable ? [path] : []).get(path);
  const [object] = fetched?.value ?? [];
  if (object !== undefined) return <>{children(object)}</>;
  if (isArchivable && fetched === undefined) return <Loading />;
  return (
    <>
      {notFound}
      <ArchiveError error={fetched?.error} />
      <p class="dim empty">
        {name} was not found in namespace {namespace}. It may have been deleted.
      </p>
    </>
  );
}
