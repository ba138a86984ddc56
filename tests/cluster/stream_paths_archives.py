"""The sweep's paths for whole instances and images, with the stock client: exports, imports, images and migrations."""
import hashlib
import io
import tarfile

from loopback import wait_for
from stream_draw import OF_CLIENT, PLAIN, path
from stream_rig import TINY


def delete_afterwards(draw, member, url):
    """The object may be missing, or still be busy with an interrupted operation."""
    def is_deleted():
        answer = member.unix().ask("DELETE", url)
        if answer.status == 202:
            member.unix().get(answer.json["operation"] + "/wait?timeout=50")
        return member.unix().get(url).status == 404
    draw.cleanups.callback(wait_for, is_deleted, every_s=0.5)


def create_instance(draw, content, member=None):
    """Creates a stopped container with the file /data, by default on the owner. Returns its URL."""
    member, url = member or draw.rig.owner, f"/1.0/instances/{draw.name}"
    api = member.unix()
    api.done("POST", "/1.0/instances?target=n1", {"name": draw.name, "source": TINY})
    delete_afterwards(draw, member, url)
    api.done("POST", url + "/files?path=/data", content)
    return url


def check_instance(draw, member, name):
    """An instance that a failed transfer has left behind must be whole or unusable."""
    answer = member.unix().get(f"/1.0/instances/{name}/files?path=/data")
    if answer.status == 200 or not draw.has_failed:
        draw.compare(answer.body)


def image_of(draw):
    packed = io.BytesIO()
    metadata = f"architecture: x86_64\ncreation_date: 1\nproperties: {{os: {draw.name}}}\n".encode()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in (("metadata.yaml", metadata), ("rootfs/data", draw.data)):
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    fingerprint = hashlib.sha256(packed.getvalue()).hexdigest()
    delete_afterwards(draw, draw.rig.owner, f"/1.0/images/{fingerprint}")
    return packed.getvalue(), fingerprint


def data_in(packed):
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        found, = (entry for entry in archive if entry.name.endswith("/data"))
        return archive.extractfile(found).read()


@path(1, OF_CLIENT)
def instance_export(draw):
    create_instance(draw, draw.data)
    with draw.transfer():
        draw.incus.run("export", draw.name, "backup.tar", "--compression", draw.random.choice(["none", "gzip"]))
        draw.compare(data_in(draw.incus.read("backup.tar")))


@path(1, OF_CLIENT)
def instance_import(draw):
    api, url, name = draw.rig.owner.unix(), create_instance(draw, draw.data), draw.name + "-imported"
    api.done("POST", url + "/backups", {"name": "b", "compression_algorithm": "none"})
    backup = draw.incus.write("backup.tar", api.get(url + "/backups/b/export").body)
    delete_afterwards(draw, draw.member, f"/1.0/instances/{name}")
    with draw.transfer():
        draw.incus.run("import", backup, name)
    check_instance(draw, draw.member, name)


@path(1, OF_CLIENT)
def image_upload(draw):
    image, fingerprint = image_of(draw)
    with draw.transfer():
        draw.incus.run("image", "import", draw.incus.write("image.tar", image))
        draw.compare(data_in(draw.member.unix().get(f"/1.0/images/{fingerprint}/export").body))
    listed = [each["fingerprint"] for each in draw.member.unix().get("/1.0/images?recursion=1").metadata if each["properties"].get("os") == draw.name]
    assert listed in ([], [fingerprint]), "an interrupted upload has become an image"


@path(1, OF_CLIENT)
def image_download(draw):
    image, fingerprint = image_of(draw)
    draw.rig.owner.unix().done("POST", "/1.0/images", image, headers={"Content-Type": "application/octet-stream"})
    wait_for(lambda: draw.member.unix().get(f"/1.0/images/{fingerprint}").status == 200)
    with draw.transfer():
        draw.incus.run("image", "export", fingerprint, "image")
        assert draw.incus.read("image.tar") == image, "success with a different image"


def copy_between_servers(draw, source, target, remotes):
    """Only the mode `relay` sends the data through the client, where the draw can disturb it."""
    create_instance(draw, draw.data, source)
    wait_for(lambda: (draw.member if source is draw.rig.owner else source).unix().get(f"/1.0/instances/{draw.name}").status == 200)
    delete_afterwards(draw, target, f"/1.0/instances/{draw.name}")
    mode = draw.random.choice(["pull", "push", "relay"]) if draw.disturbance == PLAIN else "relay"
    with draw.transfer():
        draw.incus.run("copy", *(f"{remote}:{draw.name}" for remote in remotes), "--mode", mode)
    check_instance(draw, target, draw.name)


@path(1, OF_CLIENT)
def migration_out(draw):
    copy_between_servers(draw, draw.rig.owner, draw.rig.far, ("near", "far"))


@path(1, OF_CLIENT)
def migration_in(draw):
    copy_between_servers(draw, draw.rig.far, draw.member, ("far", "near"))


@path(1, ())
def move_between_members(draw):
    url = create_instance(draw, draw.data)
    wait_for(lambda: draw.member.unix().get(url).status == 200)
    draw.incus.run("move", draw.name, "--target", draw.random.choice(["n2", "n3"]))
    check_instance(draw, draw.member, draw.name)
