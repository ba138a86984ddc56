#include "http/legacy/legacy_replies.hpp"

#include "http/message/envelope.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/json/json_reader.hpp"

namespace muster::http {

namespace {

std::uint64_t number(const json_object& of, const char* field) {
  return static_cast<std::uint64_t>(of.number(field));
}

void write_room(json_writer& w, const std::string& name, const scheduler::room& r) {
  w.key(name).begin_object().field("total", r.total).field("used", r.used).end_object();
}

scheduler::room parse_capacity(const json_object& of) {
  return {number(of, "total"), number(of, "used")};
}

}  // namespace

std::string legacy_text(const workflows::member_load& l) {
  json_writer w;
  w.begin_object().field("id", l.of.value);
  write_room(w, "cpus", l.cpus);
  write_room(w, "memory", l.memory);
  w.key("movable").begin_array();
  for (const auto& i : l.movable)
    w.begin_object()
        .field("home", i.home.value)
        .field("id", i.id.value)
        .field("memory", i.memory)
        .field("milli_cpus", i.milli_cpus)
        .end_object();
  w.end_array().key("pools").begin_object();
  for (const auto& pool : l.pools) {
    write_room(w.key(pool.name).begin_object(), "space", pool.space);
    w.end_object();
  }
  return w.end_object().end_object().take();
}

status read_legacy(const std::string& json, workflows::member_load& l) {
  if (!json.starts_with('{')) return read_encoded(json, l);
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  l = {{number(*body, "id")},
       parse_capacity(body->object("cpus")),
       parse_capacity(body->object("memory")),
       {},
       {}};
  const auto pools = body->object("pools");
  for (const auto& name : pools.names())
    l.pools.push_back({name, parse_capacity(pools.object(name).object("space"))});
  for (const auto& i : body->objects("movable").value_or(std::vector<json_object>{}))
    l.movable.push_back(
        {{number(i, "home")}, {number(i, "id")}, number(i, "memory"), number(i, "milli_cpus")});
  return body->good();
}

std::string legacy_text(const rpc::flag& done) { return sync(done.value ? "true" : "false").body; }

status read_legacy(const std::string& json, rpc::flag& done) {
  done.value = json_at(json, "metadata") == "true";
  return ok();
}

std::string legacy_text(const rpc::query_upload::reply& progress) {
  return sync(std::to_string(progress.bytes)).body;
}

status read_legacy(const std::string& json, rpc::query_upload::reply& progress) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  progress.bytes = number(*body, "metadata");
  return ok();
}

std::string legacy_text(const workflows::calls::vm_support& support) {
  json_writer w;
  w.begin_object().field("machines", support.runs_vms).field("kvm", support.has_kvm);
  w.field("lacks_personalities", support.lacks_personalities).field("why", support.why);
  return w.end_object().take();
}

status read_legacy(const std::string& json, workflows::calls::vm_support& support) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  support = {body->flag("machines"), body->flag("kvm"), body->text("why"),
             body->flag("lacks_personalities")};
  return ok();
}

std::string legacy_text(const workflows::calls::image_transfers& transfers) {
  json_writer w;
  w.begin_object();
  for (const auto& one : transfers.all) {
    w.key(one.fingerprint).begin_object().field("member", transfers.member);
    w.field("here", one.bytes_here).field("size", one.bytes).end_object();
  }
  return w.end_object().take();
}

status read_legacy(const std::string& json, workflows::calls::image_transfers& transfers) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  for (const auto& fingerprint : body->names()) {
    const auto one = body->object(fingerprint);
    transfers.member = one.text("member");
    transfers.all.push_back({fingerprint, number(one, "here"), number(one, "size")});
  }
  return ok();
}

std::string legacy_text(const replicas::calls::replica_description& d) {
  json_writer w;
  w.begin_object();
  if (d.is_complete) {
    w.field("generation", d.generation).field("tree", d.tree).field("number", d.number);
    w.field("age_ms", d.age_ms).field("volumes", d.volumes).field("image", d.image);
    w.field("pool", d.pool).field("lacks_image", d.lacks_image);
  }
  w.field("parts", d.parts).field("clock_ms", d.clock_ms).field("mark", d.mark);
  return w.end_object().take();
}

status read_legacy(const std::string& json, replicas::calls::replica_description& d) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  d = {body->has("number"), number(*body, "generation"), body->text("tree"),
       number(*body, "number"), number(*body, "age_ms")};
  d.volumes = body->map("volumes").value_or(string_map{});
  d.image = body->text("image");
  d.lacks_image = body->flag("lacks_image");
  d.pool = body->text("pool");
  d.parts = body->map("parts").value_or(string_map{});
  d.supports_mirrors = body->has("mark");
  d.mark = body->text("mark");
  d.clock_ms = number(*body, "clock_ms");
  return ok();
}

std::string legacy_text(const reports::instance_states& states) {
  json_writer w;
  w.begin_object();
  for (const auto& one : states.all) w.field(std::to_string(one.of.value), one.json);
  return w.end_object().take();
}

status read_legacy(const std::string& json, reports::instance_states& states) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  for (const auto& id : body->names())
    states.all.push_back({{units::number(id).value_or(0)}, body->text(id)});
  return ok();
}

std::string legacy_text(const reports::running_operations& operations) {
  json_writer w;
  w.begin_object();
  for (const auto& one : operations.all)
    w.key(one.uuid)
        .begin_object()
        .field("project", one.project)
        .field("json", one.json)
        .end_object();
  return w.end_object().take();
}

status read_legacy(const std::string& json, reports::running_operations& operations) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  MUSTER_TRY(body);
  for (const auto& uuid : body->names()) {
    const auto alone = body->text(uuid);  // the first release names no project
    const auto whole = body->object(uuid);
    operations.all.push_back(
        {uuid, whole.text("project"), alone.empty() ? whole.text("json") : alone});
  }
  return ok();
}

std::string legacy_text(const reports::dhcp_leases& leases) {
  json_writer w;
  w.begin_array();
  for (const auto& lease : leases.all) reports::write_lease(w, lease);
  const auto list = w.end_array().take();
  return list.substr(1, list.size() - 2);
}

status read_legacy(const std::string& json, reports::dhcp_leases& leases) {
  const auto body = json_object::parse("{\"all\":[" + json + "]}", limits::answer_bytes_max);
  MUSTER_TRY(body);
  for (const auto& l : body->objects("all").value_or(std::vector<json_object>{}))
    leases.all.push_back({l.text("hostname"), l.text("hwaddr"), l.text("address"), l.text("type"),
                          l.text("location")});
  return ok();
}

std::string legacy_text(const tls::pem_pair& pair) { return pair.key + '\0' + pair.certificate; }

status read_legacy(const std::string& bytes, tls::pem_pair& pair) {
  const auto zero = bytes.find('\0');
  if (zero == std::string::npos) return fail(errc::bad_request, "the certificate is damaged");
  pair = {bytes.substr(zero + 1), bytes.substr(0, zero)};
  return ok();
}

std::string legacy_text(const workflows::saving_outcome& saved) {
  json_writer w;
  w.begin_object()
      .field("id", saved.id)
      .field("bytes", saved.bytes)
      .field("time_ms", saved.time_ms);
  return w.field("error", saved.error).end_object().take();
}

status read_legacy(const std::string& json, workflows::saving_outcome& saved) {
  const auto fields = json_object::parse(json);
  MUSTER_TRY(fields);
  saved = {fields->text("id"), number(*fields, "bytes"), number(*fields, "time_ms"),
           fields->text("error")};
  return ok();
}

std::string legacy_text(const workflows::calls::cancel_vault_work::reply& jobs) {
  return std::to_string(jobs.cancelled);
}

status read_legacy(const std::string& digits, workflows::calls::cancel_vault_work::reply& jobs) {
  jobs.cancelled = units::number(digits).value_or(0);
  return ok();
}

}  // namespace muster::http
