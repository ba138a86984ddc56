"""The operations of the simulated users. Importing a module registers its operations."""
from . import (access, applications, cluster, common, data, disasters, images, instances, keys, maintenance, networks, outages, storage,  # noqa: F401
               uplinks, vaults)
