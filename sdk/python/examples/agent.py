"""A language model works in a dedicated sandbox: `MODEL_URL=http://localhost:8080/v1 MODEL=NAME python agent.py "TASK"`.

The server is any with the chat completions API. Its key (MODEL_KEY) stays here: the sandbox sees commands only.
"""

import json
import os
import sys
from typing import Any

import httpx
from kruntimes import OperationFailedError, connect

SHELL = {
    "name": "shell",
    "description": "Runs a shell command. Files persist between commands.",
    "parameters": {"type": "object", "properties": {"command": {"type": "string"}}, "required": ["command"]},
}
key = {"authorization": f"Bearer {os.environ.get('MODEL_KEY', 'none')}"}
model = httpx.Client(base_url=os.environ["MODEL_URL"], headers=key, timeout=300)
messages: list[Any] = [{"role": "user", "content": sys.argv[1]}]

with connect() as cluster, cluster.open_session("python", isolation="Pod") as sandbox:
    for _ in range(20):
        asked = {"model": os.environ["MODEL"], "messages": messages, "tools": [{"type": "function", "function": SHELL}]}
        answer = model.post("/chat/completions", json=asked).raise_for_status().json()["choices"][0]["message"]
        messages.append(answer)
        if not answer.get("tool_calls"):
            print(answer["content"])
            break
        for call in answer["tool_calls"]:
            try:
                done = sandbox.exec(json.loads(call["function"]["arguments"])["command"], timeout_seconds=60)
                seen = f"{done.stdout}{done.stderr}exit code {done.exit_code}"
            except OperationFailedError as error:
                seen = str(error)
            messages.append({"role": "tool", "tool_call_id": call["id"], "content": seen[-4000:]})
    else:
        sys.exit("the model did not finish within 20 turns")
