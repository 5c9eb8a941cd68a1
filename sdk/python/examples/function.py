"""Deploys greet.py as a function with two replicas, and calls it."""

from pathlib import Path

from kruntimes import CallError, connect

with connect() as cluster:
    cluster.deploy_function("greet", Path(__file__).parent / "greet.py", replicas=2)
    try:
        print(cluster.call_function("greet", {"name": "Ada"}))
    except CallError as error:
        print("the call failed:", error)
