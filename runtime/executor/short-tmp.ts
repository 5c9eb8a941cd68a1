/**
 * Keeps TMPDIR short enough for Unix sockets, whose paths are limited to 107 bytes. On Kubernetes, it is always short
 * enough. On a local cluster, a link in /tmp replaces the path of the Pod's volume.
 */
import { posix } from "node:path";
import { rebase } from "#util/paths.ts";

export interface Links {
  /** Creates a link with an unused name, and returns its path. */
  create(target: string): string;
  read(link: string): string;
  /**
   * Points a link at the temporary directory of a workspace, and returns its path. All Pods return the same path, so
   * the paths that a job has recorded stay valid when it moves.
   */
  forWorkspace(target: string, namespace: string): string;
}

const suffix = /(?<=\/\.kruntimes\/tmp)\/(?<run>run-)?[0-9a-f]+\/tmp$/;

/** Returns the directory that `/tmp/krt-NAME` stands for. */
const linkTarget = (tmp: string): string => tmp.replace(suffix, "");

/**
 * Returns a function that returns a short path for the same directory, or the original path if it cannot create a link.
 */
export function tmpShortener(links: Links): (tmp: string, namespace?: string) => string {
  const known = new Map<string, string>();
  function linkTo(target: string): string {
    const link = known.get(target);
    try {
      if (link !== undefined && links.read(link) === target) return link;
    } catch {
      // Some systems delete old files in /tmp.
    }

    const created = links.create(target);
    known.set(target, created);
    return created;
  }

  return (tmp, namespace = "") => {
    try {
      const found = suffix.exec(tmp);
      if (found === null) return tmp;

      const short = linkTo(linkTarget(tmp)) + found[0];
      // A Run's files never move to another Pod, so a link for each Run would only fill /tmp.
      return found.groups?.run ? short : `${links.forWorkspace(posix.dirname(short), namespace)}/tmp`;
    } catch {
      return tmp;
    }
  };
}

/** Rewrites a path below the short form of `tmp`, by its text alone. Other paths are returned unchanged. */
export function withLongTmp(path: string, tmp: string): string {
  const long = path.replace(/^\/tmp\/krt-[^/]+/, () => linkTarget(tmp));
  return rebase(long, { from: tmp, to: tmp }) ?? path;
}
