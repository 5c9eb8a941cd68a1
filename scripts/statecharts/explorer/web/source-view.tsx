import { useLayoutEffect, useRef } from "preact/hooks";
import type { Location, RevisionData } from "../data.ts";

interface Props {
  readonly revision: RevisionData;
  readonly location: Location;
  readonly onClose: () => void;
}

/** Shows a file as it is in one revision, scrolled to a line. */
export function SourceView({ revision, location: { file, line }, onClose }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector("mark")?.scrollIntoView({ block: "center" });
  }, []);
  return (
    <dialog ref={dialog} aria-label={file} onClose={onClose}>
      <form method="dialog">
        <h2>
          {file}:{line} <small>{revision.label}</small>
        </h2>
        <button type="submit">Close</button>
      </form>
      <ol>
        {(revision.files[file] ?? "").split("\n").map((text, index) => (
          <li key={index}>{index + 1 === line ? <mark>{text}</mark> : text}</li>
        ))}
      </ol>
    </dialog>
  );
}
