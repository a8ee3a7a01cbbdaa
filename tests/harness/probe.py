"""A server that shows what faults do to it: `probe.py PORT ADDRESSES [HOST]`. Requests and answers are lines of JSON."""

import json
import os
import signal
import socket
import socketserver
import sys
import time

heard, links = [], {}


def link(number):
    """A lasting connection to the address of that number."""
    if number not in links:
        host, port = sys.argv[2].split(",")[number].split(":")
        links[number] = socket.create_connection((host, int(port)), timeout=60).makefile("rwb")
    return links[number]


def perform(request):
    match request:
        case ["pid"]:
            return os.getpid()
        case ["time"]:
            return time.time()
        case ["hear", word]:
            heard.append(word)
            return word
        case ["forget"]:
            heard.clear()
            links.clear()
        case ["heard"]:
            return heard
        case ["send", number, word]:
            link(number).write(json.dumps(["hear", word]).encode() + b"\n")
            link(number).flush()
        case ["receive", number]:
            return json.loads(link(number).readline())
        case ["echo", number, word]:
            perform(["send", number, word])
            return perform(["receive", number])
        case ["write", text, syncs]:
            file = os.open("file", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
            os.write(file, text.encode())
            if syncs:
                os.fsync(file)
            os.close(file)
    return None


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for request in map(json.loads, self.rfile):
            try:
                answer = perform(request)
            except ConnectionError:
                links.pop(request[1], None)
                answer = "reset"
            self.wfile.write(json.dumps(answer).encode() + b"\n")


signal.signal(signal.SIGTERM, lambda *_: (os.write(1, b"goodbye\n"), os._exit(0)))
socketserver.ThreadingTCPServer.allow_reuse_address = True
own_host = sys.argv[3] if len(sys.argv) > 3 else "127.0.0.1"
socketserver.ThreadingTCPServer((own_host, int(sys.argv[1])), Handler).serve_forever()
