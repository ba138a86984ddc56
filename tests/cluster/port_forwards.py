"""Opens the connections of POST /1.0/instances/NAME/port-forward."""
import json

from clients import raw_unix


def ask_through_forward(member, name, port, data=b"", address="127.0.0.1"):
    """Sends `data` to a port inside the instance. Returns the HTTP status, and all that arrives until the connection closes."""
    body = json.dumps({"address": address, "port": port})
    with raw_unix(member, 60) as connection, connection.makefile("rb") as reader:
        connection.sendall(f"POST /1.0/instances/{name}/port-forward HTTP/1.1\r\nHost: muster\r\nUpgrade: tcp\r\nConnection: Upgrade\r\n"
                           f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
        status = int(reader.readline().split()[1])
        while reader.readline().strip():
            pass
        if status == 101 and data:
            connection.sendall(data)
        return status, reader.read()
