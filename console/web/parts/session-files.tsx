import { useEffect, useRef, useState } from "preact/hooks";
import { useLocation } from "preact-iso";
import type { SessionFile, SessionResult } from "#api/sessions/api.ts";
import { errorMessage } from "#util/error-message.ts";
import { apiRequest, pathTo } from "../browser/api.ts";
import { withQuery } from "../model/paths.ts";
import { sizeOf } from "../model/sizes.ts";
import { type Column, Rows } from "./table.tsx";
import { Ago } from "./time.tsx";

interface Props {
  readonly namespace: string;
  readonly name: string;
}

/**
 * The files of a session. The URL records the directory. Nothing is read until the user asks, so that idle sessions
 * still end.
 */
export function SessionFiles({ namespace, name }: Props) {
  const { query, url, route } = useLocation();
  const [refreshes, setRefreshes] = useState(0);
  const { files: path } = query;
  const onClick = () =>
    path === undefined ? route(withQuery(url, { files: "." }), true) : setRefreshes(refreshes + 1);
  return (
    <section class="tool" aria-label="Files">
      <div class="tool-head">
        <h2>Files</h2>
        <button type="button" onClick={onClick}>
          {path === undefined ? "Show files" : "Refresh"}
        </button>
        {path !== undefined && path !== "." && <code>{path}</code>}
      </div>
      {path !== undefined && <Directory namespace={namespace} name={name} path={path} refreshes={refreshes} />}
    </section>
  );
}

interface Listing extends Pick<SessionResult, "files" | "next"> {
  readonly path: string;
  readonly error?: string;
}

const parentEntry: SessionFile = { name: "..", kind: "Directory", sizeBytes: 0, mode: 0, modifiedAt: "" };

function Directory({
  namespace,
  name,
  path,
  refreshes,
}: Props & { readonly path: string; readonly refreshes: number }) {
  const { url } = useLocation();
  const [listing, setListing] = useState<Listing>();
  const latest = useRef(0);
  const load = async (before?: Listing) => {
    const request = ++latest.current;
    const next = await apiRequest<SessionResult>("POST", pathTo("files", namespace, name), {
      path,
      after: before?.next,
    }).then(
      (page) => ({ ...page, path, files: [...(before?.files ?? []), ...(page.files ?? [])] }),
      (error: unknown) => ({ ...before, path, error: errorMessage(error) }),
    );
    if (request === latest.current) setListing(next);
  };

  useEffect(() => void load(), [namespace, name, path, refreshes]);
  if (listing === undefined) return <p class="dim">Loading…</p>;

  const nameCell = (file: SessionFile) => {
    if (file.kind === "Directory" && file.validName !== false) {
      return <a href={withQuery(url, { files: childPath(listing.path, file.name) })}>{file.name}/</a>;
    }

    if (file.kind === "File" && file.validName !== false) {
      const href = withQuery(pathTo("files", namespace, name), { path: childPath(listing.path, file.name) });
      return (
        <a href={href} download title={`Download ${file.name}`}>
          {file.name}
        </a>
      );
    }

    return <span title={file.name}>{file.target === undefined ? file.name : `${file.name} → ${file.target}`}</span>;
  };

  const columns: readonly Column<SessionFile>[] = [
    { title: "Name", main: true, cell: nameCell },
    { title: "Size", cell: ({ kind, sizeBytes }) => (kind === "File" ? sizeOf(sizeBytes) : null) },
    { title: "Modified", wide: true, cell: ({ modifiedAt }) => <Ago time={validTime(modifiedAt)} /> },
  ];
  const rows = [...(listing.path === "." ? [] : [parentEntry]), ...(listing.files ?? [])];
  return (
    <>
      {listing.error !== undefined && (
        <p class="notice bad" role="alert">
          {listing.error}
        </p>
      )}
      <Rows
        columns={columns}
        rows={rows}
        keyOf={({ name: file }, index) => `${listing.path}/${index}/${file}`}
        empty={listing.error === undefined && "This directory is empty."}
      />
      {listing.next !== undefined && (
        <button type="button" class="more" onClick={() => load(listing)}>
          Show more files
        </button>
      )}
    </>
  );
}

function childPath(directory: string, name: string): string {
  if (name === "..") return directory.slice(0, Math.max(0, directory.lastIndexOf("/"))) || ".";
  // The prefix keeps a directory that is named `~` from meaning the home directory.
  return `${directory}/${name}`;
}

/** A program can give a file any modification time. */
const validTime = (time: string) => (Number.isNaN(Date.parse(time)) ? undefined : time);
