/** Real volumes for tests, if the user can mount as root or with passwordless sudo. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const prefix = process.getuid?.() === 0 ? [] : ["sudo", "-n"];

function run(...command: readonly string[]): void {
  const [program = "", ...args] = [...prefix, ...command];
  execFileSync(program, args, { stdio: "pipe" });
}

/** Mounts a tmpfs of the given size on an existing directory. */
export function mountTmpfs(directory: string, sizeBytes: number, inodes?: number): void {
  run(
    "mount",
    "-t",
    "tmpfs",
    "-o",
    `size=${sizeBytes},mode=0777${inodes ? `,nr_inodes=${inodes}` : ""}`,
    "tmpfs",
    directory,
  );
}

/** Mounts an ext4 image on a free loop device. It commits its journal only when a program asks for that. */
export function mountImage(image: string, directory: string): void {
  run("mount", "-o", "loop,commit=3600", image, directory);
}

/** Bind-mounts `from` on `directory`. The mount has the same device number as its parent. */
export function mountBind(from: string, directory: string): void {
  run("mount", "--bind", from, directory);
}

export function unmount(directory: string): void {
  run("umount", "--lazy", directory);
}

/** Whether tests can mount here. */
export const canMount = (() => {
  if (process.platform !== "linux") return false;

  const directory = mkdtempSync(join(tmpdir(), "krt-mount-"));
  try {
    mountTmpfs(directory, 4096);
    unmount(directory);
    return true;
  } catch {
    return false;
  } finally {
    rmdirSync(directory);
  }
})();
