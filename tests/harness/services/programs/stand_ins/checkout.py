"""Charges an order at a payment provider, and tries again if there is no reply."""

import json
import sys
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import Request, urlopen


def charge(order):
    headers = {"Idempotency-Key": order} if "--idempotent" in sys.argv else {}
    request = Request("https://stripe.test/v1/charges", json.dumps({"order": order}).encode(), headers)
    for _ in range(3):
        with suppress(OSError), urlopen(request, timeout=0.3):
            return True
    return False


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        self.send_response(200 if charge(self.path[1:]) else 502)
        self.end_headers()


ThreadingHTTPServer(("", int(sys.argv[1])), Handler).serve_forever()
