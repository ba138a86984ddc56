muster_core(muster_state_core
  SOURCES transaction.cpp apply.cpp cluster_facts.cpp healing_conditions.cpp planned_stops.cpp lifecycle.cpp commands/objects.cpp rules.cpp rules/first_level.cpp rules/texts.cpp commands/members.cpp
          cluster/standings.cpp commands/tokens.cpp commands/instances.cpp commands/moved_volumes.cpp commands/first_use.cpp commands/images.cpp groups.cpp rules/applications.cpp rules/projects.cpp rules/vaults.cpp rules/volumes.cpp volumes.cpp volume_owners.cpp restrictions/counted_objects.cpp restrictions/image_usage.cpp rules/images.cpp restrictions/refusals.cpp restrictions/restrictions.cpp restrictions/volatile_keys.cpp instance_references.cpp restrictions/redaction.cpp commands/removal.cpp commands/remaking.cpp
          networks/host_reports.cpp networks/host_conflicts.cpp networks/acl_rules.cpp networks/port_mappings.cpp networks/network_numbers.cpp networks/isolation.cpp network_users.cpp networks/network_changes.cpp networks/acls.cpp networks/forwards.cpp networks/zones.cpp networks/zone_entries.cpp networks/zone_settings.cpp networks/leases.cpp networks/network_checks.cpp
          cluster/recovery.cpp cluster/outdated.cpp cluster/kept_events.cpp cluster/event_cache.cpp spreads/spreads.cpp spreads/warnings.cpp
          restrictions/principal.cpp restrictions/quotas.cpp cluster/event_shares.cpp spreads/warning_scope.cpp
          commands/failover.cpp commands/ownership.cpp references/kept_instances.cpp references/reference_table.cpp commands/shared_owners.cpp
          networks/uplinks.cpp networks/uplink_checks.cpp networks/peers.cpp device_pool.cpp device_claims.cpp
          restrictions/grants.cpp commands/notifications.cpp commands/bookkeeping.cpp commands/drills.cpp commands/protection.cpp cluster/maintenance.cpp live_pool_moves.cpp
          commands/volume_replicas.cpp references/volume_replicas.cpp snapshot_volumes.cpp
          commands/file_positions.cpp cluster/pending_failovers.cpp commands/adopted_replicas.cpp)

muster_library(muster_state SOURCES applier.cpp flusher.cpp
  LINKS muster_state_core muster_raft muster_storage CAF::core)
