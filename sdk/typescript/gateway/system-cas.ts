import tls from "node:tls";

/** The PEM of the CAs that Node.js trusts by default. Versions before 22.15 can list only the bundled ones. */
export const systemCas = (): string => (tls.getCACertificates?.() ?? tls.rootCertificates).join("\n");
