"""Runs a smolagents agent with its E2B executor. The model follows a script, and reads the result of its first step."""

import re

from smolagents import ChatMessage, CodeAgent, Model


class ScriptedModel(Model):
    def generate(self, messages, **_):
        printed = re.search(r"sum=(\d+)", str(messages[-1].content))
        if printed is None:
            code = "import os\ntotal = sum(range(10))\nprint('sum', total, sep='=')"
        else:
            code = f"final_answer(f\"{{total + {printed[1]}}} in {{os.environ['KRUNTIME_RUN_NAME']}}\")"
        return ChatMessage(role="assistant", content=f"<code>\n{code}\n</code>")


with CodeAgent(tools=[], model=ScriptedModel(), executor_type="e2b", max_steps=3, verbosity_level=-1) as agent:
    print(agent.run("Add the digits twice."))
