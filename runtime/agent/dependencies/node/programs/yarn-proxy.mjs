/**
 * Translates HTTPS_PROXY, HTTP_PROXY and NO_PROXY, which Yarn 2 and later ignore, into ~/.yarnrc.yml. The settings of
 * the project override that file. Only a program in the `runtime` container can see that container's variables.
 */
import fs from "node:fs";

const variable = (name) => process.env[name] || process.env[name.toUpperCase()] || "";
const proxy = (name) => variable(name).replace(/^(?!\w+:\/\/)(?=.)/, "http://");

/** Yarn matches host names with glob patterns. It cannot match a port or a CIDR range. */
function patternsOf(rule) {
  const host = rule.replace(/^\*?\./, "").replace(/^([^:]+):\d+$/, "$1");
  return [host, `*.${host}`];
}

const [httpProxy, httpsProxy] = [proxy("http_proxy"), proxy("https_proxy")];
if (httpProxy || httpsProxy) {
  const patterns = (
    variable("no_proxy")
      .toLowerCase()
      .match(/[^\s,]+/g) ?? []
  ).flatMap(patternsOf);
  const networkSettings = Object.fromEntries(patterns.map((pattern) => [pattern, { httpProxy: "", httpsProxy: "" }]));
  const settings = JSON.stringify({ httpProxy, httpsProxy, networkSettings });
  fs.writeFileSync(`${process.env.HOME}/.yarnrc.yml`, settings, { mode: 0o600 });
}
