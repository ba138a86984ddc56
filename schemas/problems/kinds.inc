// The kinds of problems. problem_kinds.hpp explains the columns:
// KIND(name, warning type, title if it differs from the type, impact, source, delay in seconds,
//      relation to outages, what muster does, next step, command of the next step)
// Names and warning types are part of the API, and cannot be changed.

SECTION("The cluster and its members")
KIND(no_quorum, "", "No quorum",
     degrades, unstored, 0, independent,
     "The members without a quorum refuse changes.",
     "Start the missing servers, or repair the network",
     "")
KIND(cut_off, "", "Cluster member is cut off",
     degrades, unstored, 0, independent,
     "The member answers no requests.",
     "Follow the instructions in the cause",
     "")
KIND(member_down, "Offline cluster member", "Cluster member is down",
     degrades, lasting, 0, part,
     "muster places no new instances on the member, and fails its protected instances over.",
     "On {member}, check the power, the load and the network, then run",
     "systemctl status muster; muster doctor")
KIND(member_left_out, "Cluster member was left out of a recovery", "",
     degrades, surveyed, 0, part,
     "muster refuses the server. Its protected instances fail over once it is known to be off.",
     "Do not just start {member}: with other lost servers, it could form a second cluster. Stop "
     "musterd there, and reset the server",
     "muster reset --yes --stop-containers")
KIND(former_member_alive, "Server that was given up is running", "",
     degrades, lasting, 0, independent,
     "muster refuses the server, and tells it to stop the instances that run elsewhere now.",
     "Stop musterd on that server, and reset the server",
     "muster reset --yes --stop-containers")
KIND(member_catching_up, "Cluster member does not catch up", "",
     degrades, surveyed, 120, independent,
     "The leader sends the missing records to the member.",
     "If this lasts, check the member's disk and network. On that server, run",
     "muster doctor")
KIND(member_outdated, "Cluster member needs an upgrade", "",
     degrades, surveyed, 5, independent,
     "The member takes no part in the cluster.",
     "Install the release that the other members run, and restart musterd",
     "")
KIND(member_diverged, "Cluster member's state has diverged", "",
     degrades, surveyed, 5, independent,
     "The member answers no requests until it has fetched the leader's state.",
     "If this lasts or recurs, check the server's disk space, memory and disk. On that server, run",
     "muster doctor")
KIND(state_replaced, "Diverged state of a cluster member was replaced", "",
     degrades, event, 0, independent,
     "The member has fetched the leader's state, and keeps its former state as a file.",
     "Check the server's memory and disk, and whether the cluster lacks changes. Then clear the "
     "warning",
     "incus warning acknowledge {uuid}")
KIND(raft_log_damaged, "Raft log of a cluster member was damaged", "",
     degrades, event, 0, independent,
     "The member fetches the log from the leader, and does not vote until it has caught up.",
     "Check the server's disk and file system, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(member_disagrees, "Cluster member's state differs from the leader's", "",
     degrades, surveyed, 5, independent,
     "muster replaces neither state, because it cannot tell which is right.",
     "Start the voters that are down, so that a majority can decide. If there are none, reset one "
     "of the two members, and let it join again",
     "muster token {member} --replace")
KIND(member_unstable, "Cluster member is unstable", "",
     degrades, surveyed, 0, independent,
     "muster takes the member back each time. The problem ends ten minutes after the losses.",
     "Check the server's load, swap, disk and network, and whether musterd is being paused",
     "")
KIND(member_certificate_replaced, "Cluster member has an unknown certificate", "",
     degrades, surveyed, 0, part,
     "The other members refuse its connections.",
     "Put the old server.crt and server.key back into its data directory, and restart it. If "
     "they are lost, reset the member and let it join again",
     "muster token {member} --replace")
KIND(member_certificate_expiring, "Certificate of a cluster member expires soon", "",
     degrades, surveyed, 0, independent,
     "Nothing: a member gets a new certificate only by joining again.",
     "Evacuate the member, reset it, and let it join again",
     "muster token {member} --replace")
KIND(disk_full, "Disk of a cluster member is full", "",
     degrades, surveyed, 5, independent,
     "muster places no new instances on the member. On a completely full disk, musterd may stop.",
     "Free some space on that file system, but delete none of muster's files. Start musterd if it "
     "has stopped",
     "")
KIND(certificate_expiring, "Cluster certificate expires soon", "",
     degrades, surveyed, 0, independent,
     "Nothing: muster renews only a certificate from ACME.",
     "Install a new certificate",
     "incus cluster update-certificate CERT KEY")
KIND(certificate_expired, "Cluster certificate has expired", "",
     degrades, surveyed, 0, independent,
     "Clients that check the dates refuse to connect.",
     "Install a new certificate",
     "incus cluster update-certificate CERT KEY")
KIND(certificate_missed, "Unable to update cluster certificate", "",
     degrades, lasting, 0, follows,
     "The member installs the certificate when it is back.",
     "Start the member",
     "")
KIND(clock_skew, "Time skew detected between leader and local", "",
     degrades, lasting, 0, independent,
     "Nothing: a wrong clock affects only the times that are displayed.",
     "Correct the clock. On that server, run",
     "timedatectl set-ntp true")
KIND(voter_stalled, "Cluster member does not accept log entries", "",
     degrades, lasting, 0, transient,
     "muster does not count the member as a healthy voter.",
     "Check the member's disk and its log. On that server, run",
     "muster doctor")
KIND(identity_duplicated, "Cluster member identity is duplicated", "",
     degrades, lasting, 0, independent,
     "muster refuses the second server.",
     "Find the second server with a copy of this member's disk, and run there",
     "muster status")
KIND(disk_outdated, "Cluster member has an outdated disk", "",
     degrades, lasting, 0, independent,
     "muster refuses the server, which neither votes nor starts instances.",
     "On that server, run",
     "muster status")
KIND(records_set_back, "Cluster lacks records that a member has", "",
     degrades, lasting, 0, independent,
     "muster refuses the member, which keeps its later records and its files.",
     "To choose the records to continue from, run on that server",
     "muster status")
KIND(change_missed, "Cluster member misses a change", "",
     degrades, lasting, 0, follows,
     "The member applies the change when it is back.",
     "Start the member",
     "")
KIND(join_values_unused, "Member-specific values were not used", "",
     degrades, event, 0, independent,
     "The member has joined without these values.",
     "Set the intended keys with incus storage set or incus network set and --target. To change "
     "the source of a pool, remove the member and let it join again. Then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(maintenance_failed, "Rolling maintenance failed", "",
     degrades, lasting, 0, independent,
     "muster has stopped the plan, and takes no further member down.",
     "Remove the cause, and then resume or cancel the plan",
     "muster maintain show")
KIND(host_defective, "Cluster member cannot start instances", "",
     degrades, lasting, 0, independent,
     "muster places no instances on the member. Protected instances that are down there fail over.",
     "Repair the server. For the details, run this on {member}",
     "muster doctor")
KIND(evacuation_overruled, "Evacuated cluster member was returned to service", "",
     degrades, event, 0, independent,
     "muster runs instances on the member, because no other member could take them.",
     "Do not power off {member}. When the other members are back, evacuate the member again, and "
     "acknowledge the warning",
     "incus warning acknowledge {uuid}")
KIND(failback_failed, "Instances did not move back", "",
     degrades, lasting, 0, independent,
     "muster leaves the instances on the members to which they have failed over.",
     "Remove the cause, and then run",
     "incus cluster restore {member}")
KIND(key_without_effect, "Server configuration key has no effect", "",
     degrades, lasting, 0, independent,
     "muster stores the key, and does not act on it.",
     "Unset the key",
     "")
KIND(pki_files_differ, "PKI files differ between cluster members", "",
     degrades, lasting, 0, independent,
     "Each member trusts clients according to its own files.",
     "Copy the same server.ca and ca.crl to all members, and restart musterd",
     "")
KIND(job_failing, "Background job keeps failing", "",
     degrades, lasting, 0, independent,
     "muster retries the job.",
     "Remove the cause. The member's log has each attempt",
     "journalctl -u muster")

SECTION("Failover and replicas")
KIND(failed_over, "Instance went on from a replica", "Instance failed over",
     degrades, event, 0, part,
     "The instance runs from its replica. The lost member keeps the files with the last writes "
     "for a week.",
     "Check whether the instance lacks data, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(failover_impossible, "Instance cannot fail over", "",
     by_cause, lasting, 0, may_follow,
     "muster keeps checking. If the member fails now, the instance stays down.",
     "See which instances cannot fail over, and why",
     "muster replica list")
KIND(protection_lost, "Instance has lost its protection", "",
     by_cause, event, 0, independent,
     "muster no longer fails the instance over.",
     "If that is not intended, protect the instance again",
     "muster protect {name}{project}")
KIND(replica_late, "Replica is late", "",
     by_cause, surveyed, 10, transient,
     "muster retries the sync. A failover would lose the writes since the last sync.",
     "Remove the cause. For all replicas and their ages, run",
     "muster status replicas")
KIND(failover_suspended, "Failover is suspended", "",
     degrades, surveyed, 10, independent,
     "No instance fails over.",
     "After the planned work, run",
     "muster failover resume")
KIND(too_few_voters, "Failover needs three voters", "",
     advisory, lasting, 0, independent,
     "No instance fails over when a voter fails.",
     "Add members, or unset the key",
     "incus config unset cluster.healing_threshold")
KIND(promotion_awaited, "Instance awaits the promotion of a replica", "",
     degrades, lasting, 0, independent,
     "muster keeps the replicas, and does not start the instance.",
     "Promote a replica",
     "muster replica promote {name}{project}")
KIND(volume_promotion_awaited, "Storage volume awaits the promotion of a replica", "",
     degrades, lasting, 0, independent,
     "muster keeps the replicas. No instance can use the volume.",
     "Delete the volume if you do not need it, or promote a replica",
     "muster replica promote {name}{project}")
KIND(scriptlet_failed, "Placement scriptlet failed in a failover", "",
     degrades, event, 0, independent,
     "muster has chosen the targets without the scriptlet.",
     "Correct the scriptlet, move the instances if necessary, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(watchdog_unavailable, "Watchdog is unavailable", "",
     degrades, lasting, 0, independent,
     "The guard still stops protected instances, but nothing resets a server that hangs.",
     "Load the watchdog's driver, stop the program that uses the device, or unset the member's "
     "watchdog key",
     "")
KIND(instances_fenced, "Protected instances were stopped by the fence", "",
     degrades, repair, 0, independent,
     "muster starts the instances again, here or on another member.",
     "",
     "")
KIND(kept_files_at_risk, "Files kept after a failover may be deleted early", "",
     degrades, lasting, 0, independent,
     "muster deletes these files if the disk keeps filling.",
     "Free some space on the member, or restore the files that you need",
     "muster undelete")
KIND(kept_files_deleted, "Files kept after a failover were deleted early", "",
     degrades, event, 0, independent,
     "muster has deleted the files, so that the member keeps working.",
     "Free some space on the member, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(failover_drill_failed, "Failover drill failed", "",
     by_cause, lasting, 0, independent,
     "Nothing: the instance itself was not touched.",
     "Remove the cause, and repeat the drill",
     "muster drill {name}{project}")

SECTION("Rollbacks and lost disks")
KIND(files_set_back, "Files and their record differ after a rollback", "",
     degrades, lasting, 0, independent,
     "muster keeps all files, and neither starts nor changes the instance or storage volume.",
     "Put the right disk back. To continue from the files that {member} has now, run",
     "muster accept-files {name}{project}")
KIND(replica_is_newer, "Replica has writes that its instance lacks", "",
     degrades, lasting, 0, independent,
     "muster keeps the replica. It neither syncs nor starts the instance.",
     "To give up the replica's writes, run muster accept-files {name}{project}. To continue from "
     "the replica, stop the instance and run",
     "muster replica promote {name}{project}")
KIND(rolled_back, "Instance or storage volume continued after a rollback", "",
     degrades, event, 0, independent,
     "muster has continued from the newest files that it could reach.",
     "Check whether data or settings are missing, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(files_missing, "Files of an instance or storage volume are gone", "",
     degrades, lasting, 0, independent,
     "muster keeps the record, and starts no instance without its files.",
     "Promote a replica, restore a backup, or delete the record. If a server still has the files, "
     "run there",
     "incus admin recover")
KIND(files_unlisted, "Cluster member has files without a record", "",
     advisory, lasting, 0, independent,
     "muster keeps the files, and does not use them.",
     "To see and recover the instances, volumes and replicas, run on {member}",
     "incus admin recover")

SECTION("Instances and applications")
KIND(start_failed, "Failed to autostart instance", "",
     by_cause, lasting, 0, independent,
     "muster retries the start at least once a minute, unless the cause says otherwise.",
     "Remove the cause of the failed start. For details, run",
     "incus info --show-log {name}{project}")
KIND(instance_crashed, "Instance crashed", "",
     by_cause, lasting, 0, independent,
     "muster leaves the instance stopped: it is not set to restart, or crashes too often.",
     "Check the member's memory and kernel log, and start the instance",
     "incus start {name}{project}")
KIND(instance_files_missing, "Files of instances are missing", "",
     degrades, surveyed, 5, independent,
     "muster does not start these instances.",
     "Look for a copy of the files",
     "muster replica list; muster vault list")
KIND(stopped_by_evacuation, "Instance stopped by an evacuation", "",
     degrades, lasting, 0, independent,
     "muster starts the instance when its member is restored.",
     "When the work on the member is done, run",
     "incus cluster restore {member}")
KIND(soft_limit_not_enforced, "Soft limit of memory does not hold", "",
     by_cause, lasting, 0, independent,
     "The container runs, and can use all memory.",
     "Boot the server with cgroup v2, or unset the key",
     "incus config unset {name} limits.memory.enforce{project}")
KIND(limit_not_enforced, "Limit is not enforced", "",
     by_cause, lasting, 0, independent,
     "The instance runs without that limit.",
     "Unset the limit, or move the instance to a member and a pool that can enforce the limit",
     "")
KIND(root_disk_over_size, "Root disk holds more than its size", "",
     advisory, lasting, 0, independent,
     "The container keeps its files, but its writes to the root disk fail.",
     "Delete files in the container, or raise the size of its root disk",
     "incus config edit {name}{project}")
KIND(setting_without_effect, "Instance setting has no effect", "",
     by_cause, lasting, 0, independent,
     "muster stores the setting, and does not act on it.",
     "Correct or unset the setting",
     "incus config edit {name}{project}")
KIND(devices_not_applied, "Container lacks configured devices", "",
     by_cause, lasting, 0, independent,
     "The container keeps running without the change of these devices.",
     "Correct the device in the profile, or remove the cause and restart the container",
     "incus restart {name}{project}")
KIND(snapshot_failed, "Scheduled snapshot failed", "",
     by_cause, lasting, 0, independent,
     "muster retries the snapshot.",
     "Remove the cause, which is often a full pool",
     "")
KIND(snapshot_unnamed, "Scheduled snapshot finds no name", "",
     by_cause, lasting, 0, independent,
     "muster tries again at the next scheduled time.",
     "Correct snapshots.pattern",
     "")
KIND(application_exits, "Application container ends by itself", "",
     by_cause, lasting, 0, independent,
     "muster restarts the container according to its restart policy.",
     "Read the output of its program",
     "incus console {name} --show-log{project}")
KIND(application_unhealthy, "Application container is unhealthy", "",
     by_cause, lasting, 0, independent,
     "muster sends no traffic of load balancers to the container, and repeats the check.",
     "Read the output of its program",
     "incus console {name} --show-log{project}")
KIND(application_degraded, "Application is not as its profile says", "",
     by_cause, lasting, 0, may_follow,
     "muster keeps the replicas that work.",
     "Remove the cause. For the state of each replica, run",
     "muster app status {name}{project}")
KIND(backend_without_application, "Load balancer backend names no application", "",
     by_cause, lasting, 0, independent,
     "The backend gets no traffic.",
     "Create the application, or remove the backend",
     "")
KIND(files_left_out, "Import or copy left out files", "",
     advisory, event, 0, independent,
     "The import or copy has succeeded without these files.",
     "Add what you need, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(templates_left_out, "Import left out templates", "",
     advisory, event, 0, independent,
     "The import has succeeded without these templates.",
     "Add what you need with incus config template create, and then clear the warning",
     "incus warning acknowledge {uuid}")

SECTION("Virtual machines")
KIND(vm_failed, "Virtual machine has failed", "",
     by_cause, lasting, 0, independent,
     "muster leaves the VM as it is, because the VM is not set to restart.",
     "Read the VM's log and console, and then restart the VM",
     "incus restart --force {name}{project}")
KIND(vm_waits_for_space, "Virtual machine is paused for lack of disk space", "",
     degrades, lasting, 0, independent,
     "muster resumes the VM as soon as its writes succeed.",
     "Free some space in the VM's storage pool on {member}",
     "")
KIND(vm_changes_not_applied, "Virtual machine lacks configured changes", "",
     degrades, lasting, 0, independent,
     "The VM keeps running with its former hardware.",
     "Remove the cause, or restart the VM",
     "incus restart {name}{project}")
KIND(vm_copy_not_frozen, "Virtual machine was copied without a freeze", "",
     degrades, lasting, 0, independent,
     "muster has kept the copy, which is like a disk after a power cut.",
     "Check the agent and the file systems in the guest. The next frozen copy resolves the problem",
     "")
KIND(vm_cpu_outdated, "Virtual machine has an outdated CPU model", "",
     degrades, lasting, 0, independent,
     "The VM keeps that model until it is restarted.",
     "Upgrade all members, and then restart the VM",
     "incus restart {name}{project}")
KIND(vms_emulated, "Virtual machines are emulated", "",
     degrades, lasting, 0, independent,
     "The VMs run without KVM, and are very slow.",
     "Enable virtualization in the server's firmware, and restart the VMs. On that server, run",
     "muster doctor --vm")
KIND(vm_restarted_by_move, "Virtual machine was restarted by a move", "",
     degrades, event, 0, independent,
     "The VM runs on its new member.",
     "Check the VM, and then clear the warning",
     "incus warning acknowledge {uuid}")

SECTION("Storage and images")
KIND(pool_unavailable, "Storage pool unavailable", "",
     degrades, lasting, 0, independent,
     "muster retries. The pool and its instances start by themselves when the cause is gone.",
     "Mount the disk of the unavailable storage pool, or correct its keys",
     "incus storage set {name} KEY=VALUE --target {member}")
KIND(pool_full, "Storage pool is full", "",
     degrades, surveyed, 5, independent,
     "muster empties its trash in the pool, and stores nothing new there.",
     "Enlarge the pool, delete snapshots or images, or move instances away. For its usage, run",
     "incus storage info {name} --target {member}")
KIND(pool_hanging, "Storage pool does not answer", "",
     degrades, surveyed, 5, independent,
     "Requests for the pool's instances and volumes fail or wait. The other pools keep working.",
     "Check the pool's disks, and the kernel log on that server",
     "journalctl --dmesg")
KIND(pool_bypassed, "Instances of a storage pool are in the data directory", "",
     advisory, lasting, 0, independent,
     "muster leaves these instances where they are. A pool of an earlier release stores its new "
     "instances there too.",
     "Create a pool with another name, name it in the root disks of your profiles, and move each "
     "instance there while it is stopped",
     "incus move INSTANCE --storage POOL")
KIND(pool_read_only, "Storage pool is read-only", "",
     degrades, lasting, 0, independent,
     "muster places no instances and replicas in the pool.",
     "Read the kernel log on that server, remove the cause, and mount the file system again",
     "journalctl --dmesg")
KIND(pool_degraded, "Storage pool is degraded", "",
     degrades, lasting, 0, independent,
     "muster places no instances and replicas in the pool.",
     "Repair or replace the disk, as the cause says",
     "")
KIND(pool_maintenance_failed, "Storage pool maintenance failed", "",
     degrades, lasting, 0, independent,
     "muster retries.",
     "Remove the cause. On ZFS, that is often a snapshot of another tool",
     "")
KIND(shared_storage_outdated, "Shared storage is not up to date", "",
     degrades, lasting, 0, independent,
     "The member retries every 10 s.",
     "Check the member's connection to the storage cluster, and its rights there",
     "")
KIND(shared_fence_unavailable, "Shared storage cannot fence a lost member", "",
     degrades, lasting, 0, independent,
     "No instance of the pool fails over to the member. muster tries the fence again.",
     "Give the pool's Ceph user the monitor capability \"profile rbd\"",
     "")
KIND(volume_failed, "File system of a volume has failed", "",
     degrades, lasting, 0, independent,
     "muster restarts the protected instances that use the volume, and mounts the volume again "
     "at the next start.",
     "Read the kernel log on {member}, remove the cause, and restart the volume's instances",
     "journalctl --dmesg")
KIND(size_not_enforced, "Storage pool does not hold sizes",
     "Storage pool cannot enforce size limits",
     by_cause, lasting, 0, independent,
     "muster lets the instances and volumes run, although they can grow beyond their size.",
     "Unset the size limits in that storage pool, or move the instances and volumes to a pool "
     "with quotas, such as btrfs",
     "")
KIND(volume_snapshot_deferred, "Scheduled snapshot of a storage volume waits", "",
     by_cause, lasting, 0, independent,
     "muster takes the snapshot as soon as it can.",
     "Upgrade all members, or unset snapshots.schedule",
     "")
KIND(moved_volume_unconfirmed, "Former files of a storage volume are kept", "",
     degrades, lasting, 0, follows,
     "muster deletes the former files when the new owner has confirmed its copy.",
     "Start the volume's new member. If that member has lost the files, copy them from the path "
     "in the cause",
     "")
KIND(image_copies_missing, "Too few copies of an image", "",
     degrades, lasting, 0, follows,
     "muster copies the image as soon as a member can store it.",
     "See which members lack the image, and why",
     "muster status images")
KIND(image_file_lost, "No member has an intact copy of an image", "",
     by_cause, lasting, 0, independent,
     "Existing instances keep working. muster cannot create new instances from the image.",
     "Import the image again. If the image came from an image server, run",
     "incus image refresh {name}{project}")
KIND(project_over_disk_limit, "Project exceeds its disk limit", "",
     by_cause, lasting, 0, independent,
     "The project keeps its data. muster refuses changes that would use more disk space.",
     "Delete images, instances or volumes of the project, or raise limits.disk. For the usage, run",
     "incus project info {name}")
KIND(image_update_failed, "Image could not be updated", "",
     advisory, lasting, 0, independent,
     "muster keeps the former image, and tries again at the next update.",
     "Check the connection to the image server, and then run",
     "incus image refresh {name}{project}")

SECTION("Backups")
KIND(backup_failed, "Backup to a vault has failed", "",
     degrades, lasting, 0, independent,
     "muster tries again at the vault's next scheduled time.",
     "Remove the cause, and repeat the backup",
     "muster vault run {name}")
KIND(backup_overdue, "Backup to a vault is overdue", "",
     degrades, surveyed, 10, independent,
     "muster keeps to the vault's schedule.",
     "See what the last run lacks",
     "muster vault show {name}")
KIND(vault_paused, "Vault is paused", "",
     degrades, surveyed, 0, independent,
     "muster neither adds nor removes backups in the vault.",
     "When everything is restored, run",
     "muster vault run {name}")
KIND(vault_unfinished, "Creation of a vault has not finished", "",
     degrades, surveyed, 10, independent,
     "The vault makes no backups.",
     "Finish the creation. If that fails, delete the vault, and create it again",
     "muster vault run {name}")
KIND(backup_unrestorable, "Backup in a vault could not be restored", "",
     degrades, lasting, 0, independent,
     "muster repeats the check on the vault's schedule.",
     "If the repository is damaged, keep it, and create another vault. For details, run",
     "muster vault show {name}")
KIND(restore_drill_failed, "Restore drill failed", "",
     by_cause, lasting, 0, independent,
     "Nothing: the instance itself was not touched.",
     "Remove the cause, and repeat the drill. For the vaults and their backups, run",
     "muster vault list")
KIND(vault_holds_secrets, "Vault for part of the cluster holds all its secrets", "",
     advisory, lasting, 0, independent,
     "Each run saves all the cluster's records to the vault.",
     "Give the vault's key only to administrators, or stop saving the records there",
     "muster vault set {name} records=false")

SECTION("Networks")
KIND(network_unavailable, "Network unavailable", "",
     degrades, lasting, 0, independent,
     "muster retries, and starts the network when the cause is gone.",
     "Remove the cause of the network's failure",
     "")
KIND(network_rules_missing, "Network rules are not in force", "",
     degrades, lasting, 0, independent,
     "muster retries.",
     "Remove the cause. On that server, run",
     "muster doctor")
KIND(forward_addresses_unanswered, "Addresses of forwards are not answered", "",
     degrades, lasting, 0, independent,
     "muster retries.",
     "Remove the cause. On that server, run",
     "muster doctor")
KIND(network_traffic_dropped, "Network traffic is dropped by a firewall", "",
     degrades, lasting, 0, independent,
     "Nothing: muster does not change the rules of other programs.",
     "Allow the network's traffic in that firewall",
     "")
KIND(network_value_invalid, "Network has an invalid stored value", "",
     degrades, lasting, 0, independent,
     "muster ignores the value.",
     "Correct the network or the instance, as the cause says",
     "")
KIND(network_not_isolated, "Network is not isolated", "",
     advisory, lasting, 0, independent,
     "Instances of restricted projects share the network with others.",
     "Set the key that the cause names, or acknowledge the warning",
     "incus warning acknowledge {uuid}")
KIND(network_repaired, "Network was not as it should be", "",
     degrades, repair, 0, independent,
     "muster has restored the network.",
     "",
     "")
KIND(member_networks_unreachable, "Networks do not reach a member", "",
     degrades, lasting, 0, may_follow,
     "muster retries.",
     "Check the addresses and the firewalls between the two members. On each, run",
     "muster doctor")
KIND(instance_routes_missing, "Routes to instances are missing", "",
     degrades, lasting, 0, independent,
     "muster retries.",
     "Remove the cause. On that server, run",
     "muster doctor")
KIND(zones_unanswered, "Network zones are not answered", "",
     by_cause, lasting, 0, independent,
     "muster retries, and answers the zones that are valid.",
     "Correct the zone, or the member's core.dns_address",
     "")
KIND(gateway_unusable, "Member cannot be the gateway of an uplink network", "",
     degrades, lasting, 0, independent,
     "muster chooses another member as the gateway.",
     "Repair the member's interface to the uplink",
     "")
KIND(uplink_without_gateway, "Uplink network has no gateway", "",
     degrades, lasting, 0, independent,
     "muster assigns a gateway as soon as a member can serve as one.",
     "Start a member that has the uplink's interface, or repair that interface",
     "")
KIND(bgp_not_applied, "BGP configuration is not in force", "",
     degrades, lasting, 0, independent,
     "muster retries.",
     "Remove the cause. On that server, run",
     "muster doctor")
KIND(bgp_session_down, "BGP session is down", "",
     degrades, lasting, 0, independent,
     "The member keeps trying to connect.",
     "Check the peer, and compare its address, AS number and password with the network's keys",
     "")

SECTION("Outside services")
KIND(target_failing, "Logging target receives nothing", "",
     degrades, lasting, 0, independent,
     "muster retries, and tells the other targets.",
     "Correct the target's keys or repair its server, and then run",
     "muster notify test {name}")
KIND(notification_rejected, "Logging target has rejected a notification", "",
     degrades, event, 0, independent,
     "muster has given up that message, and sends the later ones.",
     "Read the message in muster history, remove the cause, and then clear the warning",
     "incus warning acknowledge {uuid}")
KIND(heartbeat_failing, "Heartbeat cannot be sent", "",
     degrades, lasting, 0, independent,
     "muster retries every 10 s.",
     "Check notify.heartbeat.url and the service",
     "")
KIND(oidc_unavailable, "OIDC provider is unavailable", "",
     degrades, lasting, 0, independent,
     "muster retries. Client certificates keep working.",
     "Check oidc.issuer and the provider",
     "")
KIND(acme_failing, "ACME certificate cannot be obtained", "",
     degrades, lasting, 0, independent,
     "muster keeps the present certificate, and retries at growing intervals.",
     "Check the acme.* keys, and that the authority can reach the cluster",
     "")

SECTION("Warnings of a type that no other row has")
KIND(other, "Undefined warning", "",
     degrades, event, 0, independent,
     "Nothing.",
     "Remove the cause, and then clear the warning",
     "incus warning acknowledge {uuid}")
