"""Operations that change where a tenant's rights come from. The tenant's later operations and the isolation checks then use these rights."""
from ..objects import TENANTS
from ..requests import read
from ..user import operation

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
