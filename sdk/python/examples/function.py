"""Calls the function greet. Deploy it first with `krt function deploy greet.py`."""

from kruntimes import CallError, connect

with connect() as cluster:
    try:
        print(cluster.call("greet", {"name": "Ada"}))
    except CallError as error:
        print("the call failed:", error)
