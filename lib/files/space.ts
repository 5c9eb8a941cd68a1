/** Disk space for files that are about to be downloaded. */
import { FilesError } from "./port.ts";

/** Announces bytes just before they are written. If the reservation is used up, it reserves more. */
export type ClaimSpace = (bytes: number) => Promise<void>;

/** Runs `work` as soon as the bytes fit, and keeps them reserved until it ends. @throws NoDiskSpaceError */
export type ReserveSpace = <T>(bytes: number, work: (claim: ClaimSpace) => Promise<T>) => Promise<T>;

export const unlimitedSpace: ReserveSpace = (_bytes, work) => work(async () => {});

export const diskBlockBytes = 4096;

/** Estimates the space that a file or directory occupies. */
export const allocatedBytes = (sizeBytes: number): number =>
  Math.max(1, Math.ceil(sizeBytes / diskBlockBytes)) * diskBlockBytes;

export class NoDiskSpaceError extends FilesError {
  /** False if the files would not fit even on an empty volume. */
  readonly isTemporary: boolean;

  constructor(path: string, message: string, isTemporary: boolean) {
    super("NoSpace", path, message);
    this.isTemporary = isTemporary;
  }
}
