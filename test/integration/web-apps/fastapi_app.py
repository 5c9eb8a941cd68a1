import asyncio
import os
from contextlib import asynccontextmanager

from fastapi import BackgroundTasks, FastAPI, Request, Response, UploadFile
from fastapi.responses import RedirectResponse, StreamingResponse

state = {"chunks": 0, "closed": 0}
released = asyncio.Event()


@asynccontextmanager
async def lifespan(app):
    yield {"started": True}
    print("shut down")


app = FastAPI(lifespan=lifespan)


# This kind of middleware ends a failed stream normally.
@app.middleware("http")
async def passing(request, call_next):
    return await call_next(request)


@app.api_route("/", methods=["HEAD", "POST"])
async def root(request: Request):
    return Response(await request.body() or b"empty", media_type=request.headers.get("content-type"))


@app.get("/echo/{name}")
def echo(name: str, request: Request):
    return {
        "name": name,
        "query": request.query_params.getlist("q"),
        "tags": ", ".join(request.headers.getlist("x-tag")),
        "cookie": request.headers.get("cookie"),
        "headers": str(request.headers),
        "started": request.state.started,
    }


@app.post("/upload")
async def upload(file: UploadFile):
    return [file.filename, (await file.read()).hex()]


@app.get("/login")
def login(request: Request):
    response = RedirectResponse(request.url_for("echo", name="ada"), 302)
    response.set_cookie("a", "1", domain="example.com")
    response.set_cookie("b", "2", path="/echo")
    response.headers.update({"clear-site-data": '"*"', "access-control-allow-origin": "*"})
    return response


@app.delete("/release", status_code=204)
async def release():
    released.set()


@app.get("/state")
def get_state():
    return state


@app.get("/large")
def large():
    return Response(b"x" * 3_000_000)


@app.get("/events")
def events():
    async def each():
        released.clear()
        yield "data: 1\n\n"
        await released.wait()
        yield "data: 2\n\n"

    return StreamingResponse(each(), media_type="text/event-stream")


@app.get("/endless")
def endless():
    async def each():
        try:
            while True:
                state["chunks"] += 1
                yield b"x" * 65536
        finally:
            state["closed"] += 1

    return StreamingResponse(each())


@app.get("/broken")
def broken():
    def each():
        yield "first"
        raise ValueError("in the middle")

    return StreamingResponse(each())


@app.post("/later")
async def later(until: str, tasks: BackgroundTasks):
    async def work():
        while not os.path.exists(until):
            await asyncio.sleep(0.02)
        print("background task done")

    tasks.add_task(work)
