// A web server that tests run inside a session. It prints its port when it is listening.
import { createServer } from "node:http";
import { WebSocketServer } from "ws";

let openStreams = 0;

const routes = {
  "/echo": (request, response) => request.pipe(response),
  "/stream": (_request, response) => {
    openStreams++;
    response.on("close", () => openStreams--).write("first\n");
  },
  "/open-streams": (_request, response) => response.end(String(openStreams)),
  "/broken": (request, response) => response.write("part", () => request.socket.destroy()),
  "/garbage": (request) => request.socket.end("this is not HTTP\r\n\r\n"),
  "/cookies": (_request, response) => {
    const cookies = ["own=1; Domain=localhost; Path=/", "__Host-kruntimes-port=forged; Secure; Path=/"];
    response.writeHead(200, { "set-cookie": cookies, "clear-site-data": '"cookies"', "kruntimes-failure": "x" }).end();
  },
};

const server = createServer((request, response) => {
  const { url, method, headers, socket } = request;
  const route = routes[url.split("?")[0]];
  if (route !== undefined) route(request, response);
  else response.end(JSON.stringify({ url, method, headers, clientPort: socket.remotePort }));
});

new WebSocketServer({ server }).on("connection", (socket, { headers }) => {
  socket.send(JSON.stringify(headers));
  socket.on("message", (data, binary) => socket.send(data, { binary }));
});

server.listen(0, "127.0.0.1", () => console.log(String(server.address().port)));
