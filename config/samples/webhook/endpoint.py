#!/usr/bin/python3
"""An example endpoint for nodefence's `webhook` driver (docs/providers/webhook.md).

Run it as `endpoint.py CONFIG`; see endpoint.json for an example. For each request it runs your
program as `PROGRAM status|off|on MACHINE`. For status, the program must read the machine itself and
print JSON with at least {"power": "On", "identity": {"uuid": "..."}}. For off, it must cut the power
immediately. Exit code 4 means that the machine does not exist; any other non-zero code is an error.
"""
import hashlib, hmac, http.server, json, ssl, subprocess, sys, threading, time

SKEW = 60  # seconds by which the clocks may differ
seen, lock = {}, threading.Lock()


def sign(key, direction, at, nonce, body):
    text = f"nodefence-webhook-1 {direction}\n{at}\n{nonce}\n".encode()
    return hmac.new(key.encode(), text + body, hashlib.sha256).hexdigest()


def fresh(at, nonce):
    """Accepts each request only once, and only if its timestamp is current."""
    now = time.time()
    with lock:
        for old in [n for n, t in seen.items() if t < now - 2 * SKEW]:
            del seen[old]
        if not at.isdecimal() or abs(now - int(at)) > SKEW or nonce in seen:
            return False
        seen[nonce] = now
        return True


class Refused(Exception):
    """Carries the HTTP status and the reason."""


def run(action, machine):
    done = subprocess.run([config["program"], action, machine], stdout=subprocess.PIPE, timeout=config.get("timeout", 20))
    if done.returncode:
        raise Refused(404 if done.returncode == 4 else 500, f"{action}: exit code {done.returncode}")
    return done.stdout


class Endpoint(http.server.BaseHTTPRequestHandler):
    protocol_version, timeout = "HTTP/1.1", 30

    def do_POST(self):
        at, nonce = self.headers.get("Nodefence-Time", ""), self.headers.get("Nodefence-Nonce", "")
        account = config["keys"].get(self.headers.get("Nodefence-Key"), {})
        try:
            body = self.rfile.read(min(int(self.headers.get("Content-Length", 0)), 65536))
            given = self.headers.get("Nodefence-Signature", "").encode()
            if not account or not hmac.compare_digest(sign(account["key"], "question", at, nonce, body).encode(), given) or not fresh(at, nonce):
                raise Refused(401, "unknown key, wrong signature, expired request, or clock skew")
            answer = self.answer(json.loads(body), account.get("mayPowerOff", False))
            answer["nonce"], now = nonce, str(int(time.time()))
            self.send(200, answer, lambda text: {"Nodefence-Time": now, "Nodefence-Signature": sign(account["key"], "answer", now, nonce, text)})
        except Refused as e:
            self.send(e.args[0], {"error": e.args[1]})
        except Exception as e:
            self.send(500, {"error": type(e).__name__})

    def answer(self, question, may):
        action, machine = question["action"], question["machine"]
        if question["version"] != 1 or action not in ("status", "off", "on") or machine.startswith("-"):
            raise Refused(400, "unknown version, action or machine")
        state = json.loads(run("status", machine))
        if action != "status":
            if not may:
                raise Refused(403, "this key may only read")
            if question.get("identity") != state.get("identity"):
                raise Refused(409, "the machine's identity has changed")
            run(action, machine)
        return {"ageSeconds": 0, **state, "version": 1, "machine": machine, "mayPowerOff": may}

    def send(self, status, answer, headers=lambda text: {}):
        text = json.dumps(answer).encode()
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(text), **headers(text)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)


if __name__ == "__main__":
    with open(sys.argv[1]) as f:
        config = json.load(f)
    server = http.server.ThreadingHTTPServer((config["host"], config["port"]), Endpoint)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(config["certificate"], config["certificateKey"])
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.serve_forever()
