"""Operations on images and their aliases."""
import hashlib

from .. import model
from ..objects import key_of
from ..user import operation

BINARY = {"Content-Type": "application/octet-stream"}


def is_system_image(key, image):
    return image["type"] == "container" and not image.get("update_source")


def image_source(user, for_vm=False):
    """Returns the source for a new instance, and the records that the instance starts with."""
    image = user.need("image", (lambda key, shown: shown["type"] != "container") if for_vm else is_system_image, for_vm=for_vm)
    for alias in user.existing("alias", lambda key, shown: shown["target"] == image.name):
        return {"type": "image", "alias": alias.name}, user.trial.state[alias].records
    return {"type": "image", "fingerprint": image.name}, user.trial.state[image].records


@operation("image-create", "images", "POST /1.0/images")
def upload(user, for_vm=False):
    content = user.trial.images.vm() if for_vm else user.trial.images.container(user.random.randrange(4))
    key = key_of("image", user.project, hashlib.sha256(content).hexdigest())
    return user.request("POST", key.collection_url(), content, model.creates(key), headers=BINARY)


@operation("image-publish", "images", "POST /1.0/images")
def publish(user):
    instance, alias = user.container("Stopped"), user.new_key("alias")
    return user.request("POST", f"/1.0/images?project={user.project}", {
        "source": {"type": "instance", "name": instance.name}, "aliases": [{"name": alias.name}], "compression_algorithm": "none"},
        model.creates(alias, source=instance), side_effects=("image",))


@operation("alias-create", "images", "POST /1.0/images/aliases")
def create_alias(user):
    image = user.need("image", is_system_image)
    return user.create(user.new_key("alias"), {"target": image.name}, source=user.trial.state[image].records)
