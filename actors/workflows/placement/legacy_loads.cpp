#include "actors/workflows/placement/legacy_loads.hpp"

#include "schemas/basic/limits.hpp"
#include "schemas/json/json_reader.hpp"
#include "schemas/json/json_writer.hpp"

namespace muster::workflows {

namespace {

std::uint64_t number(const json_object& of, const char* field) {
  return static_cast<std::uint64_t>(of.number(field));
}

void write(json_writer& w, const std::string& name, const scheduler::room& r) {
  w.key(name).begin_object().field("total", r.total).field("used", r.used).end_object();
}

scheduler::room parse_capacity(const json_object& of) {
  return {number(of, "total"), number(of, "used")};
}

}  // namespace

std::string legacy_text_of(const member_load& l) {
  json_writer w;
  w.begin_object().field("id", l.of.value);
  write(w, "cpus", l.cpus);
  write(w, "memory", l.memory);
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
    write(w.key(pool.name).begin_object(), "space", pool.space);
    w.end_object();
  }
  return w.end_object().end_object().take();
}

result<member_load> parse_legacy_load(const std::string& json) {
  const auto body = json_object::parse(json, limits::answer_bytes_max);
  if (!body) return body.error();
  member_load l{{number(*body, "id")},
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
  if (auto good = body->good(); !good) return good.error();
  return l;
}

}  // namespace muster::workflows
