"""Operations on vaults, through the `muster vault` command."""
from .. import model
from ..user import operation

VAULT = "/1.0/vaults/*"
RESTORED_WITH_INSTANCE = ("volume", "profile")


@operation("vault-create", "vaults", "POST /1.0/vaults")
def create(user):
    key, instance = user.new_key("vault"), user.instance()

    def delete_if_unfinished():
        if user.inventory.get(key, {}).get("unfinished"):
            user.trial.perform_alone(user.delete(key))
    return user.command(["vault", "create", key.name, instance.name, "--project", instance.project, "--to", f"{user.trial.cluster.folder}/{key.name}",
                         "--every", "never", "--check", "never"], model.creates(key), afterwards=delete_if_unfinished)


@operation("vault-select", "vaults", f"PATCH {VAULT}")
def select(user, vault=None, instance=None):
    """Selects a single instance, because each start of restic costs about a second of processor time."""
    vault, instance = vault or user.need("vault"), instance or user.instance()
    changes = {"config": {"instances": instance.name, "projects": instance.project}}
    return user.request("PATCH", vault.url(), changes, model.updates(vault, changes))


@operation("vault-run", "vaults", f"POST {VAULT}/run")
def run(user, vault=None, instance=None):
    vault, instance = vault or user.need("vault"), instance or user.instance()
    user.do(select(user, vault, instance))
    return user.command(["vault", "run", vault.name], model.updates(instance, {}))


def register_command(verb, endpoint):
    operation(f"vault-{verb}", "vaults", f"POST {VAULT}/{endpoint}")(lambda user: user.command(["vault", verb, user.need("vault").name]))


for vault_command in (("cancel", "cancel"), ("rotate-key", "key")):
    register_command(*vault_command)


def back_up(user, instance):
    """Returns a vault with a new backup of the instance, and the records in that backup."""
    vault, records = user.need("vault"), user.trial.state[instance].records
    user.do(run(user, vault, instance))
    return vault, records


@operation("vault-check", "vaults", f"POST {VAULT}/check")
def check(user):
    vault, _ = back_up(user, user.instance())
    return user.command(["vault", "check", vault.name])


@operation("vault-restore-copy", "vaults", f"POST {VAULT}/restore")
def restore_copy(user, instance=None):
    instance, key = instance or user.instance(), user.new_key("instance")
    vault, records = back_up(user, instance)
    return user.command(["vault", "restore", vault.name, instance.name, "--project", instance.project, "--as", key.name],
                        model.creates(key, source=records), side_effects=RESTORED_WITH_INSTANCE)


@operation("vault-restore-deleted", "vaults", f"POST {VAULT}/restore")
def restore_deleted(user):
    instance = user.instance()
    vault, records = back_up(user, instance)
    definition = {field: user.inventory[instance][field] for field in ("devices", "profiles")}
    definition["config"] = {name: value for name, value in user.inventory[instance]["config"].items() if not name.startswith("volatile.")}
    user.do(user.delete(user.in_state(instance, "Stopped")))
    return user.command(["vault", "restore", vault.name, instance.name, "--project", instance.project],
                        model.creates(instance, definition, records), side_effects=RESTORED_WITH_INSTANCE)
