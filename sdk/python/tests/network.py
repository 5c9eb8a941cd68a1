"""A TLS server that reports who each request came from, and a proxy. Both listen on 127.0.0.1."""

import base64
import json
import select
import socket
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import BaseRequestHandler, StreamRequestHandler, ThreadingTCPServer
from threading import Thread
from typing import Any


def issue(folder: Path, name: str, hosts: str | None = None) -> None:
    """Writes NAME.crt and NAME.key. The name `ca` creates the CA that signs the others."""
    extensions = ["-addext", "basicConstraints=CA:FALSE", *(["-addext", f"subjectAltName={hosts}"] if hosts else [])]
    signer = [] if name == "ca" else ["-CA", "ca.crt", "-CAkey", "ca.key", *extensions]
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", f"{name}.key"]
    command = ["openssl", "req", "-x509", *key, "-subj", f"/CN={name}", "-out", f"{name}.crt", *signer]
    subprocess.run(command, cwd=folder, check=True, capture_output=True)


@contextmanager
def listening(handler: type[BaseRequestHandler], certificate: Path | None = None) -> Iterator[int]:
    """Yields the port. With a certificate, the server uses TLS and accepts client certificates."""

    class Listener(ThreadingTCPServer):
        daemon_threads = True

        def finish_request(self, request: Any, address: Any) -> None:
            with suppress(OSError):
                if certificate is None:
                    return super().finish_request(request, address)
                tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificate.with_name("ca.crt"))
                tls.verify_mode = ssl.CERT_OPTIONAL
                tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
                tls.load_cert_chain(certificate, certificate.with_suffix(".key"))
                with tls.wrap_socket(request, server_side=True) as secured:
                    super().finish_request(secured, address)

    with Listener(("127.0.0.1", 0), handler) as server:
        Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


class WhoAmI(BaseHTTPRequestHandler):
    """Reports the caller's identity as the message of a Run, or of the Status that rejects a WebSocket."""

    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        seen: dict[str, list[str]] = {}
        for name, value in self.headers.items():
            if name.lower().startswith(("authorization", "impersonate-")):
                seen.setdefault(name.lower(), []).append(value.encode("latin-1").decode(errors="replace"))
        if isinstance(self.connection, ssl.SSLSocket) and (certificate := self.connection.getpeercert()):
            seen["certificate"] = [str(certificate["subject"][0][0][1])]
        message = json.dumps(seen)
        if "revoked" in message:
            self.reply(401, {"kind": "Status", "code": 401, "reason": "Unauthorized", "message": "Unauthorized"})
        elif "upgrade" in self.headers:
            self.reply(409, {"kind": "Status", "code": 409, "reason": "Conflict", "message": message})
        else:
            metadata = {"name": "a", "namespace": "default"}
            self.reply(200, {"kind": "Run", "metadata": metadata, "spec": {}, "status": {"phase": "Pending", "message": message}})

    def reply(self, code: int, body: object) -> None:
        content = json.dumps(body).encode()
        self.wfile.write(f"HTTP/1.1 {code} X\r\ncontent-type: application/json\r\ncontent-length: {len(content)}\r\n\r\n".encode() + content)


class Proxy(StreamRequestHandler):
    """Speaks SOCKS5, and CONNECT with the login `me` and `p@ss`. Only this proxy resolves `api.test`, to 127.0.0.1."""

    rbufsize = 0

    def handle(self) -> None:
        read = self.rfile.read
        if read(1) == b"\x05":
            read(read(1)[0])
            self.wfile.write(b"\x05\x00")
            host, port = read(read(5)[4]).decode(), int.from_bytes(read(2), "big")
            accepted = b"\x05\x00\x00\x01" + bytes(6)
        else:
            head = b"".join(iter(lambda: self.rfile.readline() or b"\r\n", b"\r\n"))
            if base64.b64encode(b"me:p@ss") not in head:
                self.wfile.write(b"HTTP/1.1 407 Proxy Authentication Required\r\ncontent-length: 0\r\n\r\n")
                return
            host, _, number = head.split()[1].decode().partition(":")
            port, accepted = int(number), b"HTTP/1.1 200 OK\r\n\r\n"
        assert host == "api.test"
        with socket.create_connection(("127.0.0.1", port)) as server:
            self.wfile.write(accepted)
            while True:
                for source in select.select([self.connection, server], [], [])[0]:
                    if not (data := source.recv(65536)):
                        return
                    (self.connection if source is server else server).sendall(data)
