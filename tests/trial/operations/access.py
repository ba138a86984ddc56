"""Operations that change where a tenant's rights come from. The tenant's later operations and the isolation checks then use these rights."""
from ..objects import TENANTS
from ..requests import read
from ..user import operation
from .maintenance import require_current_release

GRANTS = "/1.0/access/grants"


def differing_roles(user, tenant, role):
    cluster = user.trial.cluster
    seen = {server.name: read(server.client(cluster.certificates[tenant, "client"]), "/1.0/access") for server in cluster.members}
    return [f"{name} gives {tenant} the rights {rights}" for name, rights in seen.items()
            if (rights["cluster"], rights["projects"]) != ("none", {tenant: role})]


@operation("grant-set", "tenants", f"POST {GRANTS}", weight=3)
def set_grant(user, tenant=None):
    tenant, role = tenant or user.choose(*TENANTS), user.choose("operator", "admin")
    return user.request("POST", GRANTS, {"subject": f"certificate:{tenant}-client", "project": tenant, "role": role},
                        verify=lambda: differing_roles(user, tenant, role))


@operation("grant-reset", "tenants", f"DELETE {GRANTS}")
def reset_grant(user):
    tenant = user.choose(*TENANTS)
    user.do(set_grant(user, tenant))
    return user.request("DELETE", f"{GRANTS}?subject=certificate:{tenant}-client", verify=lambda: differing_roles(user, tenant, "operator"))


@operation("server-authorize-by-scriptlet", "tenants", "PATCH /1.0")
def authorize_by_scriptlet(user):
    """Restricted clients keep their own route, so the isolation checks show that the scriptlet does not apply to them."""
    require_current_release(user)
    return user.request("PATCH", "/1.0", {"config": {"authorization.client.default": "scriptlet", "authorization.client.tls-restricted": "tls",
                                                     "authorization.scriptlet": "def authorize(details, object, entitlement): return True"}})
