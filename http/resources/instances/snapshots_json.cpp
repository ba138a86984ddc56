#include "http/resources/instances/snapshots_json.hpp"

#include "actors/reconcile/vm_spec.hpp"
#include "http/resources/instances/instance_json.hpp"
#include "http/resources/instances/requests.hpp"
#include "schemas/expanded.hpp"

namespace muster::http::snapshots_json {

std::string snapshot(const state_view& s, const instance_snapshot& of, std::int64_t bytes) {
  auto was = of.was;
  was.head.project = of.home;  // `expand` looks up the profiles in this project
  const auto all = expand(s, was);
  json_writer w;
  w.begin_object().field("expires_at", shown_expiry(of));
  w.field("architecture", was.architecture);
  instance_json::write_config(w, "config", was, was.config);
  w.field("created_at", render::time(of.head.created_ms)).field("devices", was.devices);
  w.field("ephemeral", was.ephemeral).field("description", was.description);
  instance_json::write_config(w, "expanded_config", was, all.config);
  w.field("expanded_devices", all.devices);
  w.field("last_used_at", render::time_or_zero(was.last_used_ms)).field("name", of.name);
  w.field("profiles", was.profiles);
  w.field("stateful", was.config.contains(instances::vms::snapshot_stateful_key))
      .field("size", bytes);
  return w.end_object().take();
}

std::string writable(const std::string& expires_at) {
  json_writer w;
  return w.begin_object().field("expires_at", expires_at).end_object().take();
}

std::string backup(const muster::backup& of) {
  json_writer w;
  w.begin_object().field("name", of.name).field("created_at", render::time(of.head.created_ms));
  w.field("expires_at", render::time_or_zero(of.expires_ms));
  w.field("instance_only", of.instance_only).field("container_only", of.instance_only);
  return w.field("optimized_storage", false).end_object().take();
}

namespace {

template <class Row>
std::string list_of(const state_view& s, const instance& i,
                    const std::function<std::string(const Row&)>& shown) {
  json_writer w;
  w.begin_array();
  bool is_empty = true;
  s.each(Row::where, within(i), [&](const object& row) {
    is_empty = false;
    w.raw(shown(std::get<Row>(row)));
    return true;
  });
  return is_empty ? "null" : w.end_array().take();
}

}  // namespace

std::string snapshots_of(const state_view& s, const instance& i) {
  return list_of<instance_snapshot>(s, i,
                                    [&](const instance_snapshot& of) { return snapshot(s, of); });
}

std::string backups_of(const state_view& s, const instance& i) {
  return list_of<muster::backup>(s, i, backup);
}

}  // namespace muster::http::snapshots_json
