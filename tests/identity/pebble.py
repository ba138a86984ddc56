"""Let's Encrypt's test server, and the DNS server that comes with it. Both use fixed ports, so they need a network namespace."""
import json
import os
import pathlib
import socket
import ssl
import subprocess
import urllib.request

from hosts import OUTSIDE, run
from loopback import wait_for

DNS_HOOK = f"""#!/usr/bin/python3
import http.client, json, sys
server = http.client.HTTPConnection("{OUTSIDE}", 8055)
server.request("POST", "/set-txt" if sys.argv[1] == "present" else "/clear-txt", json.dumps({{"host": sys.argv[2], "value": sys.argv[3]}}))
server.getresponse()
"""


class Pebble:
    def __init__(self, directory, lifetime_s, **settings):
        certificate, key, config, self.hook, self.log = (pathlib.Path(directory, f"pebble.{end}") for end in ("crt", "key", "json", "hook", "log"))
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=acme", "-addext", f"subjectAltName=IP:{OUTSIDE}",
            "-out", certificate, "-keyout", key)
        config.write_text(json.dumps({"pebble": {
            "listenAddress": f"{OUTSIDE}:443", "managementListenAddress": f"{OUTSIDE}:444", "httpPort": 80, "tlsPort": 5001,
            "certificate": str(certificate), "privateKey": str(key), "certificateValidityPeriod": lifetime_s, **settings}}))
        self.hook.write_text(DNS_HOOK)
        self.hook.chmod(0o755)
        environment = {"PATH": os.environ["PATH"], "PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0", "PEBBLE_WFE_NONCEREJECT": "0"}
        with self.log.open("w") as log:
            self.dns, self.server = (subprocess.Popen(command, env=environment, stdout=log, stderr=log) for command in (
                ["pebble-challtestsrv", f"-dns01={OUTSIDE}:53", f"-management={OUTSIDE}:8055", "-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="],
                ["pebble", f"-config={config}", f"-dnsserver={OUTSIDE}:53"]))
        wait_for(lambda: all(socket.socket().connect_ex((OUTSIDE, port)) == 0 for port in (443, 444, 8055)), 60)
        self.web = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                               urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate)))
        self.root = self.web.open(f"https://{OUTSIDE}:444/roots/0").read().decode()
        self.environment = f"LEGO_CA_CERTIFICATES={certificate}\r\nNO_PROXY=*\r\n"
        self.server_config = {"acme.ca_url": f"https://{OUTSIDE}/dir", "acme.agree_tos": "true", "acme.email": "ops@example.org",
                              "acme.provider.environment": self.environment}

    def point_names_at(self, address):
        self.web.open(f"http://{OUTSIDE}:8055/set-default-ipv4", json.dumps({"ip": address}).encode())

    def close(self):
        for process in (self.dns, self.server):
            process.kill()
            process.wait()
