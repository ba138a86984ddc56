muster_library(muster_snapshots SOURCES snapshots/fetch.cpp snapshots/https_source.cpp LINKS muster_storage muster_tls)

muster_library(muster_node
  SOURCES activation.cpp secrets.cpp join_token.cpp member_files.cpp runtime.cpp topology_reconciler.cpp node.cpp join.cpp recovery/recovery.cpp recovery/new_epoch.cpp recovery/restore.cpp operations.cpp  peer_links.cpp
          identity/identity_guard.cpp identity/member_claim.cpp identity/run_history.cpp
          stores/member_stores.cpp stores/known_members.cpp stores/damage_tracker.cpp runtime_stores.cpp
          certificate/cluster_certificate.cpp removal/reset_files.cpp removal/removal.cpp removal/former_members.cpp
  LINKS muster_events muster_host_instances muster_health muster_roles muster_snapshots muster_state muster_raft muster_link muster_storage muster_map_view muster_codec PkgConfig::SIMDJSON
        PkgConfig::SPDLOG CAF::core CAF::io)
