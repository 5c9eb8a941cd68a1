from kruntimes import connect

with connect() as cluster, cluster.open_session("python") as session:
    server = session.spawn("exec python3 -u -m http.server -b 127.0.0.1 0", background=True, id="web")
    for piece in server.output():
        if b"Serving HTTP" in piece.data:
            break

    for process in session.list_processes():
        print(process.id, process.command)
    session.signal("web", "SIGTERM")
    print(server.result().exit_code)
