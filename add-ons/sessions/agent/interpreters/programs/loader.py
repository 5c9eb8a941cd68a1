import sys

sys.path[:] = filter(None, sys.path)
requests = open(3, "rb")
exec(compile(requests.read(int(sys.argv[1])), "<kruntimes>", "exec"), {"requests": requests, "marker": sys.argv[2]})
