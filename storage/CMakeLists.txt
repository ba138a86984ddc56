muster_library(muster_map_view SOURCES rows/map_view.cpp LINKS muster_records)
muster_sources(sources threads)
muster_library(muster_threads SOURCES ${sources} LINKS muster_records)
# Files, and what the disk has room for.
muster_library(muster_files
  SOURCES disk/base64.cpp disk/sha256.cpp disk/disk_job.cpp disk/disk_room.cpp disk/steady_file.cpp disk/log_pace.cpp write_error_watch.cpp data_layout.cpp applied_mark.cpp disk/folder_modes.cpp identity.cpp condemned.cpp owners/provenance.cpp owners/pool_mark.cpp owners/hanging_pools.cpp owners/settled_clock.cpp owners/running_clock.cpp
          sizes/counted_folder.cpp sizes/subvolumes.cpp sizes/projects.cpp sizes/driver_limits.cpp subvolumes/readonly_snapshot.cpp subvolumes/hole_filter.cpp subvolumes/send_stream.cpp
          driver_volumes/anchors.cpp driver_volumes/mount_points.cpp driver_volumes/failed_mounts.cpp driver_pools/volume_pools.cpp driver_volumes/volumes.cpp driver_volumes/shared_disks.cpp driver_pools/volume_driver.cpp driver_pools/driver_keys.cpp
  LINKS muster_threads OpenSSL::Crypto)
# What differs between two trees of files.
muster_library(muster_differences
  SOURCES differences/frames.cpp differences/file_metadata.cpp differences/tree_list.cpp differences/blocks.cpp differences/tree_scan.cpp differences/difference.cpp differences/replay.cpp differences/target_checks.cpp differences/tree_check.cpp
  LINKS muster_files)
muster_library(muster_raft_log
  SOURCES log/log_record.cpp log/log_replay.cpp log/log_disk.cpp log/log_file.cpp log/file_content.cpp log/raft_store.cpp log/log_salvage.cpp
  LINKS muster_codec muster_files)
muster_library(muster_storage
  SOURCES rows/keys.cpp rows/state_store.cpp snapshots/snapshot_files.cpp snapshots/snapshot_manifest.cpp
          snapshots/outgoing_snapshots.cpp snapshots/incoming_snapshot.cpp snapshots/backup_file.cpp disk/forgetful_env.cpp owners/made_files.cpp
  LINKS muster_raft_log PkgConfig::ROCKSDB)
muster_library(muster_image_files
  SOURCES images/image_files.cpp images/fingerprint_check.cpp images/image_archive.cpp images/left_out.cpp images/unsent_metadata.cpp images/split_image.cpp images/image_writer.cpp images/tarball.cpp images/disk_archive.cpp images/parts/backup_index.cpp images/parts/deferred_acls.cpp images/parts/gzip_reader.cpp images/parts/modest_yaml.cpp images/parts/shifted_owners.cpp images/parts/tar_bytes.cpp images/parts/unpacked_file.cpp images/content_cuts.cpp images/compressed_pieces.cpp images/image_chunks.cpp images/incoming_image.cpp
  LINKS muster_files PkgConfig::ARCHIVE PkgConfig::YAML PkgConfig::ZLIB)
muster_core(muster_instance_files_core SOURCES instances/replicas_core.cpp instances/sync_history.cpp instances/stream_plan.cpp instances/schedule.cpp instances/snapshot_names.cpp)
muster_sources(sources instances)
muster_library(muster_instance_files SOURCES ${sources} LINKS muster_instance_files_core muster_image_files muster_codec)
