"""Chooses a proxy by the rules of kubectl, which are those of Go's `httpproxy` package."""

from __future__ import annotations

import re
from collections.abc import Mapping
from importlib.util import find_spec
from ipaddress import IPv4Address, IPv6Address, ip_address, ip_network
from urllib.parse import urlsplit

from .errors import NoClusterError

PORTS = {"http": 80, "https": 443, "socks5": 1080, "socks5h": 1080}


def proxy_for(server: str, proxy_url: str | None, env: Mapping[str, str]) -> str | None:
    """Returns the cluster's `proxy-url`, or else the proxy from the environment, which loopback addresses never use."""
    if proxy_url is not None:
        return _normalized(proxy_url, "proxy-url in the kubeconfig")
    url = urlsplit(server)
    name = f"{url.scheme}_proxy"
    value = env.get(name.upper()) or env.get(name)
    host, port = url.hostname or "", url.port or PORTS[url.scheme]
    address = _address(host)
    if not value or host == "localhost" or (address is not None and address.is_loopback):
        return None
    rules = (env.get("NO_PROXY") or env.get("no_proxy") or "").lower()
    if any(_covers(rule, host, port) for rule in re.findall(r"[^\s,]+", rules)):
        return None
    return _normalized(value if "://" in value else f"http://{value}", name.upper())


def _normalized(value: str, where: str) -> str:
    """Returns a URL that httpx and websockets both understand as Go does. Errors omit the URL, which may contain a password."""
    try:
        url = urlsplit(value)
        port = url.port
    except ValueError:
        raise NoClusterError(f"{where} is not a URL") from None
    if url.scheme not in PORTS or not url.hostname:
        raise NoClusterError(f"{where} must be an http, https or socks5 URL, such as http://proxy.example.com:3128")
    if url.scheme.startswith("socks") and not (find_spec("socksio") and find_spec("python_socks")):
        raise NoClusterError(f"{where} is a SOCKS proxy; install kruntimes[socks] to use it")
    login = "" if url.username is None else f"{url.username}:{url.password or ''}@"
    host = f"[{url.hostname}]" if ":" in url.hostname else url.hostname
    # The proxy resolves the server's name.
    return f"{'socks5h' if url.scheme == 'socks5' else url.scheme}://{login}{host}:{port or PORTS[url.scheme]}"


def _covers(rule: str, host: str, port: int) -> bool:
    if rule == "*":
        return True
    address = _address(host)
    if "/" in rule:
        try:
            return address is not None and address in ip_network(rule, strict=False)
        except ValueError:
            return False
    with_port = re.fullmatch(r"(\[.*\]|[^:]*):(\d+)", rule)
    if with_port and int(with_port[2]) != port:
        return False
    name = (with_port[1] if with_port else rule).strip("[]")
    if address is not None:
        return _address(name) == address
    name = name.removeprefix("*") if name.startswith("*.") else name
    # `example.com` also matches its subdomains, and `.example.com` matches only the subdomains.
    return host == name or host.endswith(name if name.startswith(".") else f".{name}")


def _address(host: str) -> IPv4Address | IPv6Address | None:
    try:
        return ip_address(host)
    except ValueError:
        return None
