import { isMap, listed, membersOf, nameFrom, type StepSpec } from "./model.ts";

/** A service is a process in the background, which ends with the job: the program that the Runtime has for its image, else a container. */
const start = `
image=\${SERVICE_IMAGE##*/}; program=service-\${image%%[:@]*}; log=$HOME/$SERVICE_STEP.log; pid="" inside=()
port=\${SERVICE_PORTS%% *}; port=\${port%%[:/]*}
if command -v "$program" > /dev/null; then
  TMPDIR=$(mktemp -d -p "$HOME") SERVICE_PORT=$port "$program" > "$log" 2>&1 & pid=$!
elif docker info > /dev/null 2>&1; then
  name=krt-$KRUNTIME_RUN_UID; inside=(docker exec "$name"); given=()
  for one in $SERVICE_PORTS; do given+=(-p "$one"); done; for one in $SERVICE_VARIABLES; do given+=(-e "$one"); done
  docker run -d --rm --name "$name" "\${given[@]}" -- "$SERVICE_IMAGE" > /dev/null
  (trap 'docker rm -f "$name"' EXIT; docker logs -f "$name") > "$log" 2>&1 & pid=$!
fi
listens() { (exec 3<> "/dev/tcp/127.0.0.1/$port") 2> /dev/null; }
if [ -z "$pid" ]; then
  listens && { echo "::warning::what listens on port $port is taken for $SERVICE_IMAGE"; exit 0; }
  echo "nothing can run $SERVICE_IMAGE: put a program $program on the PATH of the Runtime" >&2; exit 1
fi
until { [ -z "$port" ] || listens; } && "\${inside[@]}" sh -c "$SERVICE_HEALTH" > /dev/null 2>&1; do
  kill -0 "$pid" 2> /dev/null && [ $((++tries)) -lt 600 ] || { tail "$log" >&2; echo "$SERVICE_IMAGE did not get ready" >&2; exit 1; }
  sleep 0.2
done
`.trimStart();

interface Service {
  readonly image: string;
  readonly env?: Readonly<Record<string, unknown>>;
  readonly ports?: readonly unknown[];
  /** Of `docker create`; `--health-cmd` is what counts. */
  readonly options?: string;
}

/** Each as `OUTER:INNER`, perhaps with `/tcp`; one that stands alone is the same on both sides. */
const published = (ports: unknown): string[] =>
  listed(ports).map((port) => (port.includes(":") ? port : `${port.split("/")[0]}:${port}`));

/** The context `job.services` of a job: `redis.ports[6379]` is the port at which its steps reach that one. */
export function servicesOf(job: unknown): object {
  const all = membersOf(isMap(job) && job.services).map(([id, service]) => {
    const pairs = published(isMap(service) ? service.ports : []).map((port) => port.replace(/\/\w+$/, "").split(":"));
    return [id, { ports: Object.fromEntries(pairs.map((pair) => [pair.at(-1), pair.at(-2)])) }];
  });
  return Object.fromEntries(all);
}

/** The step that starts a service, and ends when it is ready. */
export function serviceStep(
  id: string,
  { image, env = {}, ports, options = "" }: Service,
): StepSpec & { name: string } {
  const name = nameFrom(`service-${id}`, "service");
  const health = /--health-cmd[= ]+(?:"([^"]*)"|'([^']*)'|(\S+))/.exec(options)?.slice(1).join("") ?? "true";
  const own = {
    SERVICE_STEP: name,
    SERVICE_IMAGE: image,
    SERVICE_PORTS: published(ports).join(" "),
    SERVICE_VARIABLES: Object.keys(env).join(" "),
    SERVICE_HEALTH: health,
  };
  return { name, shell: "bash", env: { ...env, ...own }, run: start };
}
