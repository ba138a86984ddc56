"""The sweep's paths to the files of an instance: the REST API, and SFTP with the stock client."""
import contextlib
import os
import socket
import ssl

from stream_draw import OF_CLIENT, path

OLD = b"old"


def attributes_of(name):
    about = os.stat(name)
    return about.st_uid, about.st_gid, about.st_mode, about.st_nlink, os.getxattr(name, "user.note")


@path(4, OF_CLIENT)
def file_download(draw):
    draw.use_file(draw.data)
    with draw.transfer():
        draw.compare(draw.route.send("GET", f"/1.0/instances/c/files?path={draw.file}"))


@path(5, OF_CLIENT)
def file_upload(draw):
    old = OLD * draw.random.choice([1, 100_000])
    draw.use_file(old)
    on_host = draw.rig.root + draw.file
    os.setxattr(on_host, "user.note", b"kept")
    draw.rig.inside(f"chown 7:8 {draw.file}; chmod 640 {draw.file}" + draw.random.choice(["", f"; ln {draw.file} {draw.file}.link"]))
    before = attributes_of(on_host)
    with draw.transfer():
        draw.route.send("POST", f"/1.0/instances/c/files?path={draw.file}", draw.data)
        draw.compare(draw.rig.stored(draw.file))
    assert draw.rig.stored(draw.file) in (old, draw.data), "an interrupted upload has left a partial file"
    assert attributes_of(on_host) == before, (attributes_of(on_host), before)


@path(1, ())
def file_upload_without_its_last_byte(draw):
    draw.use_file(OLD)
    connection = draw.route.request("POST", f"/1.0/instances/c/files?path={draw.file}", draw.size + 1)
    connection.sendall(draw.data)
    socket.socket.shutdown(connection, socket.SHUT_WR)
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        while connection.recv(4096):
            pass
    assert draw.rig.stored(draw.file) == OLD, "an interrupted upload has changed the file"


@path(2, OF_CLIENT)
def sftp_download(draw):
    draw.use_file(draw.data)
    with draw.transfer():
        draw.incus.run("file", "pull", "c" + draw.file, "pulled")
        draw.compare(draw.incus.read("pulled"))


@path(2, OF_CLIENT)
def sftp_upload(draw):
    draw.use_file()
    with draw.transfer():
        draw.incus.run("file", "push", draw.incus.write("pushed", draw.data), "c" + draw.file)
        draw.compare(draw.rig.stored(draw.file))
