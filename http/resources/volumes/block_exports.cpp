#include "http/resources/volumes/block_exports.hpp"

#include "actors/host/qemu/nbd_server.hpp"
#include "actors/host/qemu/qemu.hpp"
#include "actors/host/qemu/running_vm.hpp"
#include "actors/host/qemu/user_bitmaps.hpp"
#include "actors/link/tls/https_client.hpp"
#include "actors/node/node.hpp"
#include "actors/reconcile/instance_spec.hpp"
#include "actors/reconcile/vm_spec.hpp"
#include "actors/state/volumes.hpp"
#include "actors/workflows/volumes/volume_work.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/volumes/volume_json.hpp"
#include "schemas/attached_volumes.hpp"
#include "storage/data_layout.hpp"
#include "storage/instances/vm_files.hpp"

namespace muster::http {

namespace {

namespace vms = instances::vms;

/// The VM or the custom volume that a request names.
struct block_source {
  row_key key;
  member_id owner;
  std::optional<volume> custom{};
};

result<block_source> block_source_of(const state_view& s, const request& r) {
  const auto type = value_in(r.found, "type");
  if (type == "custom") {
    const auto v = volume_asked(s, r);
    MUSTER_TRY(v);
    if (v->content != "block")
      return fail(errc::bad_request, "Only block volumes support NBD and bitmaps");
    return block_source{key_of(*v), v->owner, *v};
  }
  const auto i = s.by_name<instance>(api::project_of(s, r, ""), r.found.at("name"));
  if (!i || (!type.empty() &&
             (type != i->type || root_pool_of(expand(s, *i).devices) != r.found.at("pool"))))
    return fail(errc::not_found, type.empty() ? "Instance not found" : "Storage volume not found");
  if (!is_machine(*i))
    return fail(errc::bad_request, "Only virtual machines support NBD and bitmaps");
  return block_source{key_of(*i), i->owner};
}

struct located_disks {
  std::shared_ptr<vms::nbd_disks> disks = std::make_shared<vms::nbd_disks>();
  std::optional<row_key> running_vm;
  bool has_saved_memory = false;
};

/// Finds the files of the requested disks on this member, and the VM that has them open.
result<located_disks> locate_disks(api& a, const state_view& s, const request& r,
                                   const block_source& source) {
  const bool is_whole_vm = !r.found.contains("pool");
  const auto place =
      source.custom ? workflows::place_of(a.work(), s, *source.custom) : volumes::place{};
  auto path = source.custom ? volumes::disk_in(place) : "";
  located_disks found;
  for (const auto& user : source.custom ? state::users_of_volume(s, *source.custom)
                                        : std::vector<object>{*s.get(source.key)}) {
    const auto* i = std::get_if<instance>(&user);
    if (!i || !is_machine(*i) || i->owner != source.owner) continue;
    const auto c = instances::container_of(s, *i, a.server().data_dir());
    MUSTER_TRY(source.custom ? ok() : a.drivers().store->activate_root(c));
    if (!source.custom) path = vms::files_of(c) + vms::root_name;
    found.has_saved_memory = found.has_saved_memory || vms::has_saved_state(*i);
    const auto has = vms::running_hardware(c).value_or(vms::hardware{});
    const auto dependent = dependent_disks_in(i->devices);
    for (const auto& [name, one] : has.devices) {
      const auto directory = value_in(one.attributes, "volume");
      const bool is_wanted =
          source.custom ? directory == place.directory()
                        : one.kind() == "root" ||
                              (is_whole_vm && one.kind() == "disk" && dependent.contains(name));
      if (!is_wanted || one.slot == vms::absent_slot) continue;
      if (found.running_vm && source.custom)
        return fail(errc::bad_request, "Several running VMs use the volume: stop all but one");
      found.running_vm = key_of(*i);
      found.disks->emplace_back(is_whole_vm ? name : "",
                                directory.empty() ? path : directory + "/files/disk",
                                vms::backend_id_of(name, one));
    }
  }
  if (!found.running_vm) found.disks->emplace_back("", path, "");
  return found;
}

response create_bitmap(const request& r, vms::qmp& qemu, const vms::nbd_disks& disks) {
  constexpr std::uint64_t default_granularity = 64U << 10;
  const auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  if (body->flag("persistent"))
    return error(400, "A raw disk cannot store a persistent bitmap: leave out \"persistent\"");
  vms::user_bitmap added{body->text("name"),
                         static_cast<std::uint64_t>(body->number("granularity")),
                         !body->flag("disabled")};
  if (auto good = body->good(); !good) return error(good.error());
  if (added.granularity == 0) added.granularity = default_granularity;
  std::vector<std::string> nodes;
  for (const auto& disk : disks) nodes.push_back(disk.node);
  return answer_of(vms::add_user_bitmap(qemu, nodes, added));
}

std::string bitmap_json(const vms::user_bitmap& one) {
  json_writer w;
  w.begin_object()
      .field("name", one.name)
      .field("count", one.dirty_bytes)
      .field("granularity", one.granularity);
  w.field("recording", one.is_recording).field("busy", false).field("persistent", false);
  return w.field("inconsistent", false).end_object().take();
}

response serve_bitmaps(api& a, const request& r) {
  const auto now = a.server().read(node::freshness::strict);
  const auto source = now ? block_source_of(*now->state, r) : now.error();
  if (!source) return error(source.error());
  if (source->owner != a.server().self()) {
    const auto owner = a.local_member(source->owner);
    return owner && !a.is_of_member(r)
               ? a.forward(r, *owner)
               : error(503, "members disagree about where the disk is; try again");
  }
  const auto found = locate_disks(a, *now->state, r, *source);
  if (!found) return error(found.error());
  if (!found->running_vm)
    return error(400, "Bitmaps exist only while a VM runs with the disk: start the VM first");
  vms::qmp qemu(
      instances::container_directory(a.server().data_dir(), found->running_vm->id) + vms::run_name,
      "screen");
  if (r.method == "POST") return create_bitmap(r, qemu, *found->disks);
  const auto& node = found->disks->front().node;
  const auto all = vms::user_bitmaps_of(qemu, node);
  if (!all) return error(all.error());
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& one : *all) {
    if (one.name == value_in(r.found, "bitmap"))
      return r.method == "DELETE" ? answer_of(vms::remove_user_bitmap(qemu, node, one.name))
                                  : sync(bitmap_json(one));
    urls.push_back(r.path + "/" + percent_encode(one.name));
    objects.push_back(bitmap_json(one));
  }
  return r.found.contains("bitmap") ? error(404, "Bitmap not found")
                                    : list_answer(r, urls, objects);
}

using nbd_session = std::shared_ptr<vms::nbd_server>;

/// Waits briefly for a session whose client has just disconnected.
status register_nbd_session(api& a, const row_key& key, const nbd_session& added) {
  constexpr std::size_t per_project_max = 8;
  const auto is_registered = [&]() -> result<bool> {
    return a.streams().nbd.update(key.project, [&](stream_sessions::nbd_of_project& all) {
      std::erase_if(all, [](const auto& one) { return one.second.expired(); });
      return all.size() < per_project_max && all.try_emplace(key.id, added).second;
    });
  };
  if (vms::wait_until(is_registered, std::chrono::seconds(2), "")) return ok();
  return fail(errc::bad_request,
              "The disk already has an NBD session, or the project has 8 on this member: "
              "disconnect a client first");
}

/// A move of a custom volume holds the volume's lock.
status register_nbd_writer(api& a, const block_source& source, const nbd_session& session) {
  if (!source.custom) return a.drivers().nbd_writers->add(source.key.id, session);
  const auto unused = workflows::lock_unused_volume(a.work(), *source.custom);
  return unused ? a.drivers().nbd_writers->add(source.key.id, session) : unused.error();
}

result<nbd_session> start_nbd_session(api& a, const state_view& s, const request& r,
                                      const block_source& source) {
  const auto found = locate_disks(a, s, r, source);
  MUSTER_TRY(found);
  const auto& vm = found->running_vm;
  const bool is_writable = r.asks("writable");
  if (!vm && !r.found.contains("pool"))
    return fail(errc::bad_request,
                "Only a running VM can export all its disks: start it, or export its volumes");
  if (is_writable && (vm || found->has_saved_memory))
    return fail(errc::bad_request,
                "Writable NBD requires the instance be stopped, without saved memory");
  auto session = std::make_shared<vms::nbd_server>();
  MUSTER_TRY(register_nbd_session(a, source.key, session));
  if (is_writable) MUSTER_TRY(register_nbd_writer(a, source, session));
  if (vm) {
    const auto copy = [disks = found->disks,
                       directory = instances::container_directory(a.server().data_dir(), vm->id)] {
      return vms::copy_for_export(directory, *disks);
    };
    MUSTER_TRY(a.order(r, *vm, instances::orders::run_frozen{copy, {}, false}));
  } else {
    MUSTER_TRY(vms::open_idle_disk(found->disks->front(), is_writable));
  }
  MUSTER_TRY(session->start(found->disks, is_writable, vms::user_of(source.key.id)));
  return session;
}

struct nbd_connection {
  nbd_connection(nbd_session of, int socket) : session(std::move(of)), stream(socket, nullptr) {}
  nbd_session session;
  tls::stream stream;
};

}  // namespace

result<member_id> owner_of_disks(const state_view& s, const request& r) {
  const auto source = block_source_of(s, r);
  return source ? result<member_id>(source->owner) : source.error();
}

result<std::shared_ptr<tls::stream>> open_nbd_stream(api& a, const state_view& s,
                                                     const request& r) {
  const auto source = block_source_of(s, r);
  MUSTER_TRY(source);
  const auto session =
      r.asks("reuse")
          ? result<nbd_session>(a.streams().nbd.get(source->key.project)[source->key.id].lock())
          : start_nbd_session(a, s, r, *source);
  MUSTER_TRY(session);
  const auto socket = *session ? (*session)->connect()
                               : fail(errc::bad_request, "No NBD session is currently active");
  MUSTER_TRY(socket);
  const auto connection = std::make_shared<nbd_connection>(*session, *socket);
  return std::shared_ptr<tls::stream>(connection, &connection->stream);
}

void add_block_export_routes(router& routes, api& a) {
  const auto bitmaps = [&a](const request& r, const captures&) { return serve_bitmaps(a, r); };
  const std::string volume_path = "/1.0/storage-pools/{pool}/volumes/{type}/{name}";
  for (const auto& path : {volume_path, std::string("/1.0/instances/{name}")}) {
    routes.add("GET", path + "/nbd", [](const request&, const captures&) {
      return error(400, "Missing or invalid upgrade header");
    });
    routes.add("POST", path + "/bitmaps", bitmaps);
  }
  routes.add("GET", volume_path + "/bitmaps", bitmaps);
  for (const char* method : {"GET", "DELETE"})
    routes.add(method, volume_path + "/bitmaps/{bitmap}", bitmaps);
}

}  // namespace muster::http
