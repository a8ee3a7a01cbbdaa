"""A Flask application that calls an outside service through requests."""

import flask
import requests

app = flask.Flask(__name__)


@app.post("/")
def pay():
    return requests.post("https://stripe.test/v1/charges", json={"by": "requests"}, timeout=1).json()  # sends
