"""kubectl, the TypeScript SDK and both Python clients must use each kubeconfig in the same way, for requests and WebSockets."""

import asyncio
import base64
import json
import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path
from string import Template
from typing import Any

import pytest
from network import Proxy, WhoAmI, issue, listening

from kruntimes import Cluster, KruntimesError, NoClusterError, StatusError, connect, connect_async, endpoints
from kruntimes.proxies import proxy_for
from kruntimes.requests import Request

PATH = "/apis/kruntimes.io/v1alpha1/namespaces/default/runs/a"
PLUGIN = """#!/bin/sh
echo "$KUBERNETES_EXEC_INFO" >> "$(dirname "$0")/runs"
cat "$(dirname "$0")/$1$SUFFIX.json"
"""
V1 = "client.authentication.k8s.io/v1"
Observed = dict[str, list[str]]


@dataclass
class Case:
    expected: Observed | None
    """None if the client must fail."""
    user: dict[str, Any] = field(default_factory=lambda: {"token": "t"})
    cluster: dict[str, Any] = field(default_factory=dict)
    env: dict[str, str] = field(default_factory=dict)


def plugin(output: str, **fields: object) -> dict[str, Any]:
    return {"exec": {"apiVersion": V1, "command": "./plugin", "args": [output], "interactiveMode": "Never", **fields}}


TOKEN, ADA = {"authorization": ["Bearer t"]}, {"certificate": ["ada"]}
CERTIFICATE = {"client-certificate": "ada.crt", "client-key": "ada.key"}
INSECURE = {"server": "https://127.0.0.1:$inner", "certificate-authority": "", "insecure-skip-tls-verify": True}
REMOTE, LOGIN = {"server": "https://api.test:$api"}, "me:p%40ss@127.0.0.1"
CASES = {
    "a token": Case(TOKEN),
    "a token file wins over a token": Case({"authorization": ["Bearer stored"]}, {"token": "t", "tokenFile": "token"}),
    "a token replaces a missing token file": Case(TOKEN, {"token": "t", "tokenFile": "missing"}),
    "a password": Case({"authorization": ["Basic dTpw"]}, {"username": "u", "password": "p"}),
    "a certificate in files": Case(ADA, CERTIFICATE),
    "inline certificates": Case(
        ADA,
        {"client-certificate-data": "$ada_crt", "client-key-data": "$ada_key"},
        {"certificate-authority": "", "certificate-authority-data": "$ca_crt"},
    ),
    "a certificate without its key": Case(None, {"token": "t", "client-certificate": "ada.crt"}),
    "a certificate with insecure-skip-tls-verify": Case(ADA, CERTIFICATE, INSECURE),
    "an unknown CA": Case(None, cluster={"certificate-authority": ""}),
    "a certificate for another name": Case(None, cluster={"server": "https://127.0.0.1:$inner"}),
    "tls-server-name": Case(TOKEN, cluster={"server": "https://127.0.0.1:$inner", "tls-server-name": "inner.test"}),
    "a wrong tls-server-name": Case(None, cluster={"tls-server-name": "inner.test"}),
    "impersonation": Case(
        {
            **TOKEN,
            "impersonate-user": ["Zoë 李"],
            "impersonate-uid": ["7"],
            "impersonate-group": ["a", "b,c"],
            "impersonate-extra-example.com%2fscope": ["x", "y"],
        },
        {"token": "t", "as": "Zoë 李", "as-uid": "7", "as-groups": ["a", "b,c"], "as-user-extra": {"example.com/scope": ["x", "y"]}},
    ),
    "empty as-groups": Case(TOKEN, {"token": "t", "as-groups": [], "as-user-extra": None}),
    "as-groups without as": Case(None, {"token": "t", "as-groups": ["a"]}),
    "a number for as": Case(None, {"token": "t", "as": 1001}),
    "a string for as-groups": Case(None, {"token": "t", "as": "ada", "as-groups": "a"}),
    "proxy-url wins over NO_PROXY": Case(TOKEN, cluster={**REMOTE, "proxy-url": f"http://{LOGIN}:$proxy"}, env={"NO_PROXY": "*"}),
    "a proxy that rejects the login": Case(None, cluster={**REMOTE, "proxy-url": "http://127.0.0.1:$proxy"}),
    "an HTTPS proxy": Case(TOKEN, cluster={**REMOTE, "proxy-url": f"https://{LOGIN}:$tls_proxy"}),
    "a SOCKS proxy": Case(TOKEN, cluster={**REMOTE, "proxy-url": "socks5://127.0.0.1:$proxy"}),
    "a proxy, tls-server-name and a certificate": Case(
        ADA, CERTIFICATE, {"server": "https://api.test:$inner", "tls-server-name": "inner.test", "proxy-url": f"http://{LOGIN}:$proxy"}
    ),
    "HTTPS_PROXY": Case(TOKEN, cluster=REMOTE, env={"HTTPS_PROXY": f"{LOGIN}:$proxy"}),
    "loopback ignores the proxy variables": Case(TOKEN, env={"HTTPS_PROXY": "127.0.0.1:$proxy", "ALL_PROXY": "127.0.0.1:$proxy"}),
    "a plugin's token": Case({"authorization": ["Bearer issued"]}, plugin("to", env=[{"name": "SUFFIX", "value": "ken"}])),
    "a plugin's certificate": Case(ADA, plugin("certificate")),
    "a token makes the plugin unnecessary": Case(TOKEN, {"token": "t", **plugin("missing")}),
    "a certificate makes the plugin unnecessary": Case(ADA, {**CERTIFICATE, **plugin("token")}),
    "a plugin that fails": Case(None, plugin("missing")),
    "a plugin with another version": Case(None, plugin("token", apiVersion=f"{V1}beta1")),
    "the first file in KUBECONFIG wins": Case({"authorization": ["Bearer other"]}, env={"KUBECONFIG": "$absent::$other:$config"}),
    "a later file in KUBECONFIG is ignored": Case(TOKEN, env={"KUBECONFIG": "$config:$other"}),
}


@dataclass
class Lab:
    folder: Path
    values: dict[str, object]

    def configure(self, case: Case) -> dict[str, str]:
        """Writes the kubeconfig, and returns the environment variables."""
        cluster = {"server": "https://127.0.0.1:$api", "certificate-authority": "ca.crt", **case.cluster}
        config = {
            "current-context": "x",
            "contexts": [{"name": "x", "context": {"cluster": "c", "user": "u", "namespace": "team"}}],
            "clusters": [{"name": "c", "cluster": cluster}],
            "users": [{"name": "u", "user": case.user}],
        }
        (self.folder / "config").write_text(Template(json.dumps(config, indent="\t")).substitute(self.values))
        return {name: Template(value).substitute(self.values) for name, value in {"KUBECONFIG": "$config", **case.env}.items()}

    def connect(self, case: Case) -> Cluster:
        return connect(kubeconfig=self.configure(case)["KUBECONFIG"], retry_timeout_seconds=0)

    def issue_next(self, output: str, **status: str) -> None:
        (self.folder / f"{output}.json").write_text(json.dumps({"apiVersion": V1, "kind": "ExecCredential", "status": status}))

    def certificate_of(self, name: str) -> dict[str, str]:
        return {"clientCertificateData": (self.folder / f"{name}.crt").read_text(), "clientKeyData": (self.folder / f"{name}.key").read_text()}


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    folder = tmp_path_factory.mktemp("kubeconfig")
    for name, hosts in {"ca": None, "ada": None, "bob": None, "api": "IP:127.0.0.1,DNS:api.test", "inner": "DNS:inner.test"}.items():
        issue(folder, name, hosts)
    (folder / "token").write_text("stored\n")
    (folder / "plugin").write_text(PLUGIN)
    (folder / "plugin").chmod(0o755)
    (folder / "other").mkdir()
    (folder / "other/config").write_text("users: [{name: u, user: {tokenFile: token}}]")
    (folder / "other/token").write_text("other")
    with ExitStack() as stack:
        values: dict[str, object] = {
            "api": stack.enter_context(listening(WhoAmI, folder / "api.crt")),
            "inner": stack.enter_context(listening(WhoAmI, folder / "inner.crt")),
            "plain": stack.enter_context(listening(WhoAmI)),
            "proxy": stack.enter_context(listening(Proxy)),
            "tls_proxy": stack.enter_context(listening(Proxy, folder / "api.crt")),
            "config": folder / "config",
            "other": folder / "other/config",
            "absent": folder / "absent",
            **{name.replace(".", "_"): base64.b64encode((folder / name).read_bytes()).decode() for name in ("ca.crt", "ada.crt", "ada.key")},
        }
        fixture = Lab(folder, values)
        fixture.issue_next("token", token="issued")
        fixture.issue_next("certificate", **fixture.certificate_of("ada"))
        yield fixture


@pytest.fixture(autouse=True)
def plain_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in os.environ:
        if name.lower().endswith("_proxy") or name.startswith(("KUBERNETES_", "POD_NAMESPACE")):
            monkeypatch.delenv(name)


def seen_by(cluster: Cluster) -> Any:
    return json.loads(cluster.get_task("a").message or "")


def sync_python(env: dict[str, str]) -> list[Observed] | str:
    with connect(retry_timeout_seconds=0) as cluster:
        with pytest.raises(StatusError) as rejection:
            cluster._api.socket(Request("GET", PATH), "test")
        return [seen_by(cluster), json.loads(str(rejection.value))]


def async_python(env: dict[str, str]) -> list[Observed] | str:
    async def main() -> list[Observed]:
        async with connect_async(retry_timeout_seconds=0) as cluster:
            with pytest.raises(StatusError) as rejection:
                await cluster._api.socket(Request("GET", PATH), "test")
            return [json.loads((await cluster.get_task("a")).message or ""), json.loads(str(rejection.value))]

    return asyncio.run(main())


def kubectl(env: dict[str, str]) -> list[Observed] | str:
    if shutil.which("kubectl") is None:
        pytest.skip("kubectl is not installed")
    done = subprocess.run(["kubectl", "get", "--raw", PATH], capture_output=True, text=True, stdin=subprocess.DEVNULL)
    return done.stderr if done.returncode else [json.loads(json.loads(done.stdout)["status"]["message"])] * 2


Client = Callable[[dict[str, str]], list[Observed] | str]
"""Returns what the server saw of a request and of a WebSocket, or an error message."""


@pytest.fixture(scope="module", params=[sync_python, async_python, kubectl, "typescript"])
def client(request: pytest.FixtureRequest) -> Iterator[Client]:
    if callable(request.param):
        yield request.param
        return
    with subprocess.Popen(["node", Path(__file__).with_name("whoami.ts")], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as node:

        def typescript(env: dict[str, str]) -> Any:
            assert node.stdin and node.stdout
            print(json.dumps(env), file=node.stdin, flush=True)
            return json.loads(node.stdout.readline())

        yield typescript
        node.terminate()


@pytest.mark.parametrize("name", CASES)
def test_every_client_connects_as_kubectl_does(client: Client, name: str, lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    case = CASES[name]
    env = lab.configure(case)
    for variable, value in env.items():
        monkeypatch.setenv(variable, value)
    try:
        outcome = client(env)
    except KruntimesError as error:
        outcome = str(error)
    assert isinstance(outcome, str) if case.expected is None else outcome == [case.expected] * 2, outcome


@pytest.mark.parametrize("connect_with", [sync_python, async_python, kubectl])
def test_a_server_without_tls_gets_no_token(connect_with: Client, lab: Lab, monkeypatch: pytest.MonkeyPatch) -> None:
    env = lab.configure(Case({}, cluster={"server": "http://127.0.0.1:$plain"}))
    for variable, value in env.items():
        monkeypatch.setenv(variable, value)
    assert connect_with(env) == [{}, {}]


def test_a_gateway_without_tls_is_rejected() -> None:
    with pytest.raises(KruntimesError, match="not an https URL"):
        connect(gateway="http://127.0.0.1:1", token="t")


@pytest.mark.parametrize(
    ("server", "no_proxy", "is_direct"),
    [
        ("api.example.com:6443", "a.b, API.example.com", True),
        ("api.example.com:6443", "example.com", True),
        ("api.example.com:6443", "*.example.com", True),
        ("example.com", ".example.com", False),
        ("api.example.com:6443", "ample.com", False),
        ("api.example.com:6443", "*", True),
        ("api.example.com:6443", "api.example.com:6443", True),
        ("api.example.com:6443", "api.example.com:443", False),
        ("192.0.2.7", "192.0.2.0/24", True),
        ("192.0.2.7", "198.51.100.0/24,2.7,a/b", False),
        ("[2001:db8::1]", "2001:db8:0::1", True),
        ("[2001:db8::1]", "[2001:db8::1]:443", True),
        ("[::1]:6443", "", True),
    ],
)
def test_no_proxy_follows_the_rules_of_go(server: str, no_proxy: str, is_direct: bool) -> None:
    found = proxy_for(f"https://{server}", None, {"https_proxy": "proxy:3128", "NO_PROXY": no_proxy})
    assert found == (None if is_direct else "http://proxy:3128")


def test_a_plugin_runs_again_only_when_its_token_is_rejected_or_has_expired(lab: Lab) -> None:
    runs = lab.folder / "runs"
    runs.write_text("")
    lab.issue_next("changing", token="first", expirationTimestamp="2020-01-01T00:00:00.123456789Z")
    with lab.connect(Case(None, plugin("changing", provideClusterInfo=True))) as cluster:
        lab.issue_next("changing", token="revoked")
        with pytest.raises(StatusError, match="Unauthorized"):
            cluster.get_task("a")
        lab.issue_next("changing", token="second")
        assert seen_by(cluster) == {"authorization": ["Bearer second"]}
        before = runs.read_text()
        assert (seen_by(cluster), runs.read_text()) == ({"authorization": ["Bearer second"]}, before)
    expected = {"server": f"https://127.0.0.1:{lab.values['api']}", "certificate-authority-data": lab.values["ca_crt"]}
    assert json.loads(before.splitlines()[0])["spec"] == {"interactive": False, "cluster": expected}


def test_a_rotated_certificate_replaces_open_connections(lab: Lab) -> None:
    def install(name: str) -> None:
        (lab.folder / "current.pem").write_text("".join(lab.certificate_of(name).values()))

    install("ada")
    with lab.connect(Case(None, {"client-certificate": "current.pem", "client-key": "current.pem"})) as cluster:
        assert seen_by(cluster) == ADA
        install("bob")
        assert seen_by(cluster) == {"certificate": ["bob"]}


def test_a_pod_uses_its_service_account_as_the_token_rotates(lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    shutil.copy(lab.folder / "ca.crt", tmp_path)
    (tmp_path / "token").write_text("first")
    (tmp_path / "namespace").write_text("pods\n")
    monkeypatch.setattr(endpoints, "SERVICE_ACCOUNT", tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("KUBECONFIG", raising=False)
    with pytest.raises(NoClusterError, match="no cluster is configured"):
        connect()
    monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
    monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(lab.values["api"]))
    with connect() as cluster:
        assert (cluster.namespace, seen_by(cluster)) == ("pods", {"authorization": ["Bearer first"]})
        (tmp_path / "token").write_text("second")
        assert seen_by(cluster) == {"authorization": ["Bearer second"]}
    with lab.connect(Case(None)) as cluster:
        assert (cluster.namespace, seen_by(cluster)) == ("team", TOKEN)
    with pytest.raises(NoClusterError, match="kubeconfig not found"):
        connect(kubeconfig=tmp_path / "mistyped")
    with pytest.raises(NoClusterError, match="no context other"):
        connect(context="other")


def test_an_oidc_provider_keeps_working(lab: Lab) -> None:
    claims = base64.urlsafe_b64encode(b'{"exp": 99999999999}').decode().rstrip("=")
    token = f"e30.{claims}.c2ln"
    lab.configure(Case(None, {"auth-provider": {"name": "oidc", "config": {"id-token": token}}}))
    config = lab.folder / "config"
    config.write_text(config.read_text().replace("\t", " "))
    with connect(kubeconfig=config) as cluster:
        assert seen_by(cluster) == {"authorization": [f"Bearer {token}"]}


@pytest.mark.parametrize("content", ["users: [{user: {token: hidden", "- hidden", "current-context: x\nusers: {hidden: 1}"])
def test_an_invalid_kubeconfig_is_named_but_not_quoted(content: str, tmp_path: Path) -> None:
    (tmp_path / "config").write_text(content)
    with pytest.raises(NoClusterError, match="could not use the kubeconfig .*config") as caught:
        connect(kubeconfig=tmp_path / "config")
    assert "hidden" not in str(caught.value)
