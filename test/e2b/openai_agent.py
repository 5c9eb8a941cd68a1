"""Runs an agent of the OpenAI Agents SDK with its default sandbox options. The model follows a script."""

import asyncio
import os
from pathlib import Path

from agents import RunConfig, Runner, set_tracing_disabled
from agents.extensions.sandbox.e2b import E2BSandboxClient, E2BSandboxClientOptions
from agents.sandbox import LocalSnapshotSpec, SandboxAgent, SandboxRunConfig
from agents.testing import ScriptedModel, assistant_message, function_call
from e2b import AsyncSandbox
from openai.types.responses import ResponseCustomToolCall

# Without these variables, the SDK would contact E2B itself.
for variable in ("E2B_API_URL", "E2B_SANDBOX_URL"):
    assert os.environ[variable].startswith("https://127.0.0.1:")
set_tracing_disabled(True)

PATCH = "*** Begin Patch\n*** Add File: notes.txt\n+first\n*** End Patch\n"
WRITE_NOTES = ResponseCustomToolCall(type="custom_tool_call", name="apply_patch", call_id="patch", input=PATCH)


def shell(command):
    return function_call("exec_command", {"cmd": command, "yield_time_ms": 30_000}, call_id="shell")


async def check_agent(calls, expected, **sandbox):
    model = ScriptedModel([*([call] for call in calls), [assistant_message("done")]])
    config = RunConfig(sandbox=SandboxRunConfig(**sandbox))
    result = await Runner.run(SandboxAgent(name="coder", model=model), "Work.", run_config=config)
    outputs = [item.output for item in result.new_items if item.type == "tool_call_output_item"]
    assert outputs[-1].endswith(f"Output:\n{expected}"), outputs


async def main():
    client, options = E2BSandboxClient(), E2BSandboxClientOptions(sandbox_type="e2b")
    inspect = shell("test -O . && pwd -P && ls -A")
    await check_agent([WRITE_NOTES, inspect], "/workspace\nnotes.txt\n", client=client, options=options)

    session = await client.create(options=options, snapshot=LocalSnapshotSpec(base_path=Path.home()))
    await session.start()
    await check_agent([shell("git init -q && echo saved | tee notes.txt ~/kept")], "saved\n", session=session)
    await session.stop()  # saves the SDK's own copy of /workspace
    await check_agent([shell("echo later | tee extra")], "later\n", session=session)

    # The next request resumes the sandbox on a new Pod.
    await AsyncSandbox.pause(session.state.sandbox_id)
    await check_agent([shell("git status -s && cat extra")], "?? extra\n?? notes.txt\nlater\n", session=session)

    # The files differ from the SDK's copy, so the SDK empties /workspace and unpacks its copy.
    restored = shell("ls && cat notes.txt ~/kept")
    await check_agent([restored], "notes.txt\nsaved\nsaved\n", client=client, session_state=session.state)
    print("passed")


asyncio.run(main())
