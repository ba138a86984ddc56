#include "schemas/box/requests.hpp"

#include "schemas/codec/structs.hpp"

#include <algorithm>
#include <schemas/box.capnp.h>

namespace muster::codec::detail {

template <class Value>
struct fields<std::optional<Value>> {
  static void put(const std::optional<Value>& row, auto to) {
    if (!row) return;
    to.setIsSet(true);
    if constexpr (std::is_arithmetic_v<Value>)
      to.setValue(*row);
    else
      fields<Value>::put(*row, to.initValue());
  }
  static void get(std::optional<Value>& row, auto from, const source& in) {
    row.reset();
    if (from.getIsSet()) in.get(row.emplace(), from.getValue());
  }
};

template <std::size_t Size>
void get_address_bytes(std::array<std::uint8_t, Size>& to, capnp::Data::Reader from) {
  if (from.size() != Size) throw unreadable("an address of the wrong length");
  std::copy(from.begin(), from.end(), to.begin());
}

template <>
struct fields<net::address> {
  static void put(const net::address& row, wire::box::Address::Builder to) {
    to.setFamily(static_cast<std::uint8_t>(row.family));
    to.setBytes({row.bytes.data(), row.bytes.size()});
  }
  static void get(net::address& row, wire::box::Address::Reader from, const source&) {
    row.family = from.getFamily();
    get_address_bytes(row.bytes, from.getBytes());
  }
};

template <>
struct fields<net::mac_address> {
  static void put(const net::mac_address& row, wire::box::MacAddress::Builder to) {
    to.setBytes({row.bytes.data(), row.bytes.size()});
  }
  static void get(net::mac_address& row, wire::box::MacAddress::Reader from, const source&) {
    get_address_bytes(row.bytes, from.getBytes());
  }
};

MUSTER_STRUCT(net::prefix, (host, Host), (length, Length))
MUSTER_STRUCT(net::port_range, (first, First), (last, Last))
MUSTER_STRUCT(instances::family_set, (has_v4, HasV4), (has_v6, HasV6))
MUSTER_STRUCT(instances::nic_rate, (rate, Rate), (bucket, Bucket), (burst, Burst))
MUSTER_STRUCT(instances::nic_vlan, (parent, Parent), (id, Id))
MUSTER_STRUCT(instances::host_tables, (ids, Ids), (vrf, Vrf))
MUSTER_STRUCT(instances::automatic_or<net::prefix>, (is_automatic, IsAutomatic), (value, Value))
MUSTER_STRUCT(instances::automatic_or<net::address>, (is_automatic, IsAutomatic), (value, Value))
MUSTER_STRUCT(instances::nic, (device, Device), (name, Name), (type, Type), (link, Link),
              (hwaddr, Hwaddr), (host_name, HostName), (mtu, Mtu), (queue, Queue),
              (ingress, Ingress), (egress, Egress), (filter, Filter), (filter_label, FilterLabel),
              (ipv4, Ipv4), (ipv6, Ipv6), (gate, Gate), (routes, Routes), (vlan, Vlan), (own, Own),
              (gateway, Gateway), (bridge_mtu, BridgeMtu), (mode, Mode),
              (host_addresses, HostAddresses), (without_gateway, WithoutGateway),
              (ipv4_tables, Ipv4Tables), (ipv6_tables, Ipv6Tables), (unprobed, Unprobed),
              (tagged_vlans, TaggedVlans), (priority, Priority), (qdisc, Qdisc),
              (qdisc_attachment, QdiscAttachment), (own6, Own6), (gateway6, Gateway6),
              (ipvlan_addresses, IpvlanAddresses), (has_gvrp, HasGvrp), (is_connected, IsConnected),
              (invalid_value, InvalidValue))
MUSTER_STRUCT(instances::device_node, (is_block, IsBlock), (major_number, MajorNumber),
              (minor_number, MinorNumber), (mode, Mode), (uid, Uid), (gid, Gid))
MUSTER_STRUCT(instances::mount_propagation, (kind, Kind), (is_recursive, IsRecursive))
MUSTER_STRUCT(instances::disk_rate, (bytes, Bytes), (operations, Operations))
MUSTER_STRUCT(instances::disk, (device, Device), (directory, Directory), (path, Path),
              (host_path, HostPath), (below, Below), (is_read_only, IsReadOnly),
              (is_recursive, IsRecursive), (is_shifted, IsShifted), (is_required, IsRequired),
              (node, Node), (owners, Owners), (propagation, Propagation), (options, Options))
MUSTER_STRUCT(instances::proxy, (device, Device), (listen, Listen), (connect, Connect),
              (listens_inside, ListensInside), (uid, Uid), (gid, Gid), (mode, Mode),
              (as_uid, AsUid), (as_gid, AsGid), (sends_proxy_header, SendsProxyHeader),
              (is_nat, IsNat))
MUSTER_STRUCT(instances::reservation, (network, Network), (device, Device), (hwaddr, Hwaddr),
              (address, Address), (name, Name), (address6, Address6), (domain, Domain))
MUSTER_STRUCT(instances::disk_bound, (path, Path), (read, Read), (write, Write))
MUSTER_STRUCT(instances::cpu_allowance, (percent, Percent), (quota_us, QuotaUs),
              (period_us, PeriodUs))
MUSTER_STRUCT(instances::cpu_limits, (count, Count), (pinned, Pinned), (nodes, Nodes),
              (is_node_balanced, IsNodeBalanced), (allowance, Allowance), (priority, Priority))
MUSTER_STRUCT(instances::process_limits, (cpu, Cpu), (disk_priority, DiskPriority),
              (oom_priority, OomPriority))
MUSTER_STRUCT(instances::memory_size, (amount, Amount), (is_percentage, IsPercentage))
MUSTER_STRUCT(instances::huge_page_limit, (page_size, PageSize), (bytes, Bytes))
MUSTER_STRUCT(instances::container_limits, (memory, Memory), (is_memory_soft, IsMemorySoft),
              (may_swap, MaySwap), (swap_bytes, SwapBytes), (swap_priority, SwapPriority),
              (processes, Processes), (huge_pages, HugePages), (has_cpu_topology, HasCpuTopology))
MUSTER_STRUCT(instances::vm_limits, (cpus, Cpus), (topology, Topology), (memory, Memory),
              (allows_memory_hotplug, AllowsMemoryHotplug),
              (memory_hotplug_bytes, MemoryHotplugBytes), (has_huge_pages, HasHugePages))
MUSTER_STRUCT(instances::drive_throttle, (rate, Rate), (burst, Burst),
              (burst_seconds, BurstSeconds))
MUSTER_STRUCT(instances::drive, (device, Device), (kind, Kind), (pool, Pool), (source, Source),
              (bus, Bus), (cache, Cache), (wwn, Wwn), (is_read_only, IsReadOnly),
              (is_shared, IsShared), (size_bytes, SizeBytes), (state_bytes_max, StateBytesMax),
              (read, Read), (write, Write), (stored_limits, StoredLimits))
MUSTER_ALTERNATIVE(instances::container_part, Container, (limits, Limits), (bounds, Bounds),
                   (disk_size, DiskSize))
MUSTER_ALTERNATIVE(instances::vm_part, Vm, (limits, Limits), (drives, Drives),
                   (boot_priorities, BootPriorities), (host_devices, HostDevices),
                   (nic_models, NicModels), (tpm, Tpm), (generation_id, GenerationId),
                   (cpu_model, CpuModel), (is_cpu_model_configured, IsCpuModelConfigured),
                   (has_old_members, HasOldMembers))
MUSTER_STRUCT(instances::container, (data_dir, DataDir), (id, Id), (cluster, Cluster), (uuid, Uuid),
              (generation, Generation), (host_name, HostName), (shown_name, ShownName),
              (image, Image), (tree, Tree), (config, Config), (pool, Pool), (nics, Nics),
              (disks, Disks), (proxies, Proxies), (reservations, Reservations), (limits, Limits),
              (image_root_at, ImageRootAt), (related_images, RelatedImages),
              (architecture, Architecture), (is_ephemeral, IsEphemeral), (part, Part))
MUSTER_STRUCT(box::rsync_options, (first_id, FirstId), (with_attributes, WithAttributes),
              (with_deletions, WithDeletions), (is_compressed, IsCompressed), (is_seeded, IsSeeded),
              (with_hard_links, WithHardLinks))

MUSTER_ALTERNATIVE(box::start, Start, (target, Target))
MUSTER_ALTERNATIVE(box::stop, Stop, (target, Target), (force, Force), (timeout_s, TimeoutS))
MUSTER_ALTERNATIVE(box::freeze, Freeze, (target, Target))
MUSTER_ALTERNATIVE(box::unfreeze, Unfreeze, (target, Target))
MUSTER_ALTERNATIVE(box::apply_devices, ApplyDevices, (target, Target))
MUSTER_ALTERNATIVE(box::clean_up, CleanUp, (target, Target))
MUSTER_ALTERNATIVE(box::exec, Exec, (target, Target), (command, Command),
                   (environment, Environment), (cwd, Cwd), (uid, Uid), (gid, Gid),
                   (with_terminal, WithTerminal), (is_probe, IsProbe))
MUSTER_ALTERNATIVE(box::console, Console, (target, Target))
MUSTER_ALTERNATIVE(box::serve_files, ServeFiles, (target, Target))
MUSTER_ALTERNATIVE(box::remove, Remove, (target, Target))
MUSTER_ALTERNATIVE(box::discard_outdated, DiscardOutdated, (target, Target))
MUSTER_ALTERNATIVE(box::create_root, CreateRoot, (target, Target))
MUSTER_ALTERNATIVE(box::renew_root, RenewRoot, (target, Target), (old_image, OldImage),
                   (old_tree, OldTree), (image_volumes, ImageVolumes))
MUSTER_ALTERNATIVE(box::copy_root, CopyRoot, (target, Target), (from, From), (to, To), (into, Into),
                   (volumes, Volumes), (with_memory, WithMemory), (is_temporary, IsTemporary))
MUSTER_ALTERNATIVE(box::drop_trees, DropTrees, (target, Target), (trees, Trees),
                   (is_temporary, IsTemporary))
MUSTER_ALTERNATIVE(box::publish, Publish, (target, Target), (compression, Compression),
                   (metadata, Metadata), (is_snapshot, IsSnapshot), (omits_root, OmitsRoot),
                   (omits_metadata, OmitsMetadata))
MUSTER_ALTERNATIVE(box::backup, Backup, (target, Target), (tree, Tree), (index, Index),
                   (config, Config), (metadata, Metadata), (compression, Compression),
                   (snapshots, Snapshots), (directories, Directories))
MUSTER_ALTERNATIVE(box::unpack_backup, UnpackBackup, (target, Target), (file, File), (trees, Trees))
MUSTER_ALTERNATIVE(box::send_trees, SendTrees, (target, Target), (trees, Trees))
MUSTER_ALTERNATIVE(box::receive_trees, ReceiveTrees, (target, Target), (how, How))
MUSTER_ALTERNATIVE(box::rsync_send, RsyncSend, (target, Target), (options, Options))
MUSTER_ALTERNATIVE(box::rsync_seed, RsyncSeed, (target, Target), (like, Like))
MUSTER_ALTERNATIVE(box::rsync_receive, RsyncReceive, (target, Target), (options, Options))
MUSTER_ALTERNATIVE(box::rsync_keep, RsyncKeep, (target, Target), (to, To), (is_last, IsLast))
MUSTER_ALTERNATIVE(box::prepare_live_move, PrepareLiveMove, (target, Target), (to, To),
                   (volumes, Volumes))
MUSTER_ALTERNATIVE(box::begin_incoming, BeginIncoming, (target, Target))
MUSTER_ALTERNATIVE(box::stop_stateful, StopStateful, (target, Target))
MUSTER_ALTERNATIVE(box::start_stateful, StartStateful, (target, Target))
MUSTER_ALTERNATIVE(box::stage_disk_parts, StageDiskParts, (target, Target), (reader, Reader),
                   (to, To), (volumes, Volumes))
MUSTER_ALTERNATIVE(box::probe_cpu, ProbeCpu, (accelerator, Accelerator))
MUSTER_ALTERNATIVE(box::check_saved_state, CheckSavedState, (target, Target))
MUSTER_ALTERNATIVE(box::container_guard, ContainerGuard, (data_dir, DataDir))
MUSTER_ALTERNATIVE(box::probe_kvm, ProbeKvm, (data_dir, DataDir))
MUSTER_ALTERNATIVE(box::sweep_trash, SweepTrash, (data_dir, DataDir), (pool, Pool))
MUSTER_ALTERNATIVE(box::reclaim_trash, ReclaimTrash, (data_dir, DataDir), (path, Path),
                   (bytes, Bytes))
MUSTER_ALTERNATIVE(box::probe_overlay, ProbeOverlay, (directory, Directory))
MUSTER_ALTERNATIVE(box::check_lxc_config, CheckLxcConfig, (lines, Lines))
MUSTER_ALTERNATIVE(box::unpack_image, UnpackImage, (file, File), (directory, Directory),
                   (fingerprint, Fingerprint), (root_at, RootAt), (related, Related))
MUSTER_ALTERNATIVE(box::skopeo, Skopeo, (arguments, Arguments), (environment, Environment),
                   (written, Written), (bytes_max, BytesMax))
MUSTER_ALTERNATIVE(box::umoci, Umoci, (arguments, Arguments), (directory, Directory),
                   (blobs, Blobs), (bytes_max, BytesMax))
MUSTER_ALTERNATIVE(box::pack_bundle, PackBundle, (root, Root), (metadata, Metadata),
                   (config, Config), (directories, Directories))
MUSTER_ALTERNATIVE(box::restic, Restic, (target, Target), (arguments, Arguments),
                   (environment, Environment), (texts, Texts), (secrets, Secrets),
                   (sources, Sources), (destinations, Destinations), (lower, Lower),
                   (new_root, NewRoot), (written, Written), (is_sparse, IsSparse),
                   (discards_output, DiscardsOutput), (disks, Disks))
MUSTER_ALTERNATIVE(box::copy_directory, CopyDirectory, (from, From), (to, To))
MUSTER_ALTERNATIVE(box::serve_directory, ServeDirectory, (directory, Directory))
MUSTER_ALTERNATIVE(box::measure, Measure, (directories, Directories))
MUSTER_ALTERNATIVE(box::send_directory, SendDirectory, (directory, Directory))
MUSTER_ALTERNATIVE(box::send_directories, SendDirectories, (above, Above), (names, Names))
MUSTER_ALTERNATIVE(box::receive_directory, ReceiveDirectory, (directory, Directory), (names, Names))
MUSTER_ALTERNATIVE(box::pack_directories, PackDirectories, (compression, Compression),
                   (index, Index), (directories, Directories))
MUSTER_ALTERNATIVE(box::unpack_directory, UnpackDirectory, (file, File), (name, Name), (to, To))
MUSTER_ALTERNATIVE(box::rsync_send_directory, RsyncSendDirectory, (directory, Directory),
                   (options, Options))
MUSTER_ALTERNATIVE(box::rsync_receive_directory, RsyncReceiveDirectory, (directory, Directory),
                   (options, Options))
MUSTER_ALTERNATIVE(box::begin_sync, BeginSync, (store, Store), (directory, Directory),
                   (is_running, IsRunning), (manifest, Manifest))
MUSTER_ALTERNATIVE(box::send_sync, SendSync, (store, Store), (directory, Directory),
                   (manifest, Manifest), (remote_parts, RemoteParts), (is_full, IsFull))
MUSTER_ALTERNATIVE(box::receive_sync, ReceiveSync, (store, Store), (received_ms, ReceivedMs))
MUSTER_ALTERNATIVE(box::open_sync, OpenSync, (store, Store), (directory, Directory),
                   (number, Number))
MUSTER_ALTERNATIVE(box::drop_parts, DropParts, (store, Store), (names, Names),
                   (drops_unfinished, DropsUnfinished))
MUSTER_ALTERNATIVE(box::copy_replica, CopyReplica, (store, Store), (to, To))
MUSTER_ALTERNATIVE(box::end_file_sessions, EndFileSessions, (directory, Directory))
MUSTER_ALTERNATIVE(box::send_changes, SendChanges, (store, Store), (directory, Directory),
                   (list, List), (manifest, Manifest), (is_at_rest, IsAtRest))
MUSTER_ALTERNATIVE(box::receive_changes, ReceiveChanges, (store, Store), (received_ms, ReceivedMs))
MUSTER_ALTERNATIVE(box::list_mirror, ListMirror, (store, Store), (directory, Directory))
MUSTER_ALTERNATIVE(box::seed_snapshots, SeedSnapshots, (store, Store), (seeds, Seeds))
MUSTER_ALTERNATIVE(box::print_unlisted, PrintUnlisted, (list, List), (parts, Parts))
MUSTER_ALTERNATIVE(box::extend_list, ExtendList, (list, List), (answer, Answer))
MUSTER_ALTERNATIVE(box::open_mirror, OpenMirror, (store, Store), (directory, Directory),
                   (number, Number))
MUSTER_ALTERNATIVE(box::promote_mirror, PromoteMirror, (directory, Directory))
MUSTER_ALTERNATIVE(box::promote_volumes, PromoteVolumes, (store, Store), (directory, Directory))
MUSTER_ALTERNATIVE(box::detach_volumes, DetachVolumes, (store, Store), (ids, Ids))
MUSTER_ALTERNATIVE(box::promote_kept_volume, PromoteKeptVolume, (store, Store), (data_dir, DataDir))
MUSTER_ALTERNATIVE(box::offer_trees, OfferTrees, (directory, Directory), (trees, Trees))
MUSTER_ALTERNATIVE(box::send_tree_changes, SendTreeChanges, (directory, Directory), (list, List),
                   (trees, Trees))
MUSTER_ALTERNATIVE(box::receive_tree_changes, ReceiveTreeChanges, (directory, Directory))
}  // namespace muster::codec::detail

namespace muster::box {

std::string encode(const request& what) {
  return std::string(codec::detail::encode_root<wire::box::Request>(what).bytes());
}

result<request> decode(std::string_view bytes) {
  return codec::detail::decode_root<wire::box::Request, request>(blob::copy_of(bytes));
}

std::vector<std::string> title_of(const request& what) {
  std::vector<std::string> title{std::string(codec::detail::fields<request>::name_of(what))};
  std::ranges::replace(title.front(), '_', '-');
  std::visit(
      [&](const auto& command) {
        if constexpr (requires { command.target; })
          title.push_back("i" + std::to_string(command.target.id.value));
      },
      what);
  // The guard outlives musterd, so its title says which server it belongs to.
  if (const auto* guard = std::get_if<container_guard>(&what)) title.push_back(guard->data_dir);
  return title;
}

}  // namespace muster::box
