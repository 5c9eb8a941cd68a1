import atexit
import threading

from flask import Flask, Response, redirect, request, url_for

state = {"chunks": 0, "closed": 0}
released = threading.Event()
app = Flask(__name__)
atexit.register(print, "shut down")


@app.route("/", methods=["HEAD", "POST"])
def root():
    return Response(request.get_data() or b"empty", content_type=request.content_type)


@app.get("/echo/<name>")
def echo(name):
    return {
        "name": name,
        "query": request.args.getlist("q"),
        "tags": request.headers.get("x-tag"),
        "cookie": request.headers.get("cookie"),
        "headers": str(request.headers),
        "started": True,
    }


@app.post("/upload")
def upload():
    file = request.files["file"]
    return [file.filename, file.read().hex()]


@app.get("/login")
def login():
    response = redirect(url_for("echo", name="ada", _external=True))
    response.set_cookie("a", "1", domain="example.com")
    response.set_cookie("b", "2", path="/echo")
    response.headers.update({"clear-site-data": '"*"', "access-control-allow-origin": "*"})
    return response


@app.delete("/release")
def release():
    released.set()
    return "", 204


@app.get("/state")
def get_state():
    return state


@app.get("/large")
def large():
    return b"x" * 3_000_000


@app.get("/events")
def events():
    def each():
        released.clear()
        yield "data: 1\n\n"
        released.wait()
        yield "data: 2\n\n"

    return Response(each(), mimetype="text/event-stream")


@app.get("/endless")
def endless():
    def each():
        try:
            while True:
                state["chunks"] += 1
                yield b"x" * 65536
        finally:
            state["closed"] += 1

    return each()


@app.get("/broken")
def broken():
    yield "first"
    raise ValueError("in the middle")
