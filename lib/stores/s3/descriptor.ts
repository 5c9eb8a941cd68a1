import { prefixOf } from "#api/artifacts/store-location.ts";
import type { ArtifactStoreSpec } from "#api/kinds/runtime-artifact-store.ts";
import { annotations } from "#api/labels.ts";
import { podPaths, podVolumes } from "#api/runtimes/pod-layout.ts";
import { stableJson } from "#util/json.ts";
import type { StoreDescriptor } from "../descriptor.ts";

export type BucketSpec = NonNullable<ArtifactStoreSpec["s3"]>;

/** A bucket. */
export const s3Descriptor: StoreDescriptor = {
  holds: (store, { s3 }) =>
    s3?.bucket === store.s3?.bucket && s3?.key.replace(/\/?runs\/[^/]+\/artifacts\/[^/]+$/, "") === prefixOf(store.s3),
  fromFlags(flag) {
    const text = flag("artifact-bucket");
    if (text === undefined) return undefined;

    // Anyone who can create a Pod can write this flag.
    try {
      const s3 = JSON.parse(text) as BucketSpec;
      const { bucket, prefix = "", endpoint = "" } = s3;
      const isValid = [bucket, prefix, endpoint].every((field) => typeof field === "string" && field.length <= 2048);
      return isValid ? { driver: "S3", s3 } : undefined;
    } catch {
      return undefined;
    }
  },
  access({ s3 }) {
    if (s3 === undefined) return undefined;

    const bucket = `--artifact-bucket=${stableJson(s3)}`;
    const secretName = s3.credentialsSecretName;
    if (secretName === undefined) {
      return {
        args: [bucket],
        volumes: [],
        mounts: [],
        annotations: (others) => ({ [annotations.skipContainers]: others.join(",") }),
      };
    }

    const name = podVolumes.storeCredentials;
    return {
      args: [bucket, `--artifact-credentials=${podPaths.artifactStore}`],
      // The Secret is optional, so Pods start without it, and only the Runs that need the store report that it is
      // missing.
      volumes: [{ name, secret: { secretName, optional: true, defaultMode: 0o440 } }],
      mounts: [{ name, mountPath: podPaths.artifactStore, readOnly: true }],
    };
  },
};
