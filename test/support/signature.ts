import { createHmac } from "node:crypto";

/** Returns the header with which GitHub and Gitea sign a webhook. */
export const signatureHeader = (secret: string, body: string | Buffer) => ({
  "x-hub-signature-256": `sha256=${createHmac("sha256", secret).update(body).digest("hex")}`,
});
