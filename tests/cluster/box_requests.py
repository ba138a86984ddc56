"""Builds command lines that run one request of muster-box, as musterd would send it."""
import json
import os
import re
import subprocess
import tempfile

from loopback import BIN

SCHEMA = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../schemas/box.capnp")
# A sanitizer cannot follow a process into a container, so such runs name another build of muster-box.
PROGRAM = ["env", "-u", "LD_LIBRARY_PATH", os.environ["MUSTER_TEST_HELPER"]] if "MUSTER_TEST_HELPER" in os.environ else [os.path.join(BIN, "muster-box")]
REQUESTS = tempfile.TemporaryDirectory(prefix="muster-box-requests-")


def fields_of(command):
    """Returns the names of a command's fields, in the order of the schema."""
    with open(SCHEMA, encoding="utf-8") as f:
        schema = f.read()
    struct = re.search(rf"\b{command} @\d+ :(\w+);", schema[schema.index("struct Request"):])[1]
    return re.findall(r"(\w+) @", re.search(rf"struct {struct} \{{(.*?)\}}", schema, re.S)[1])


def pairs(items):
    return [{"key": key, "value": value} for key, value in items.items()]


def box_command(command, *values, **named):
    """Returns the arguments that run a member of the union `Request`, with its fields given by position or by name."""
    request = json.dumps({command: {**dict(zip(fields_of(command), values)), **named}})
    with tempfile.NamedTemporaryFile(dir=REQUESTS.name, delete=False) as file:
        subprocess.run(["capnp", "convert", "-I/usr/include", "json:binary", SCHEMA, "Request"], input=request.encode(), stdout=file, check=True)
    return ["sh", "-c", 'exec "$@" 3< "$0"', file.name, *PROGRAM, command]
