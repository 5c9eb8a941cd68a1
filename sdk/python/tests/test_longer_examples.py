"""The HTTP service, and the agent with a script in place of its model."""

import json
import os
import subprocess
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from threading import Thread

import httpx
from kruntimes.endpoints import find


def test_service() -> None:
    gateway = find(None, None, None, None, None, None).gateway
    root = f"{gateway.url}/v1/namespaces/default/functions/service/http"
    with httpx.Client(base_url=root, verify=gateway.verify, headers=gateway.headers()) as client:
        assert client.get("/primes/12").json() == [2, 3, 5, 7, 11]
        assert client.get("/other").status_code == 404


class Model(BaseHTTPRequestHandler):
    """Writes a program, runs it in the next turn, and answers with what it saw."""

    def do_POST(self) -> None:
        messages = json.loads(self.rfile.read(int(self.headers["content-length"])))["messages"]
        command = {1: "echo 'print(6 * 7)' > a.py", 3: "python3 a.py"}.get(len(messages))
        calls = [{"id": "1", "function": {"arguments": json.dumps({"command": command})}}] if command else []
        self.send_response(200)
        self.end_headers()
        message = {"content": messages[-1]["content"], "tool_calls": calls}
        self.wfile.write(json.dumps({"choices": [{"message": message}]}).encode())


def test_agent() -> None:
    with HTTPServer(("127.0.0.1", 0), Model) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        env = {**os.environ, "MODEL_URL": f"http://127.0.0.1:{server.server_port}", "MODEL": "script"}
        command = [sys.executable, str(Path(__file__).parent.parent / "examples/agent.py"), "What is 6 times 7?"]
        done = subprocess.run(command, env=env, capture_output=True, text=True)
        server.shutdown()
    assert done.stdout == "42\nexit code 0\n", done.stderr
