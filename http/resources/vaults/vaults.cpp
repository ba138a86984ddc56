#include "actors/node/join_token.hpp"
#include "http/resources/instances/places.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/server/addresses.hpp"
#include "http/resources/server/listeners.hpp"
#include "http/resources/vaults/folder_return.hpp"
#include "http/resources/vaults/vault_json.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/projects.hpp"

/// /1.0/vaults: what `muster vault` asks.
namespace muster::http {

namespace {

using vault_work = std::function<status(const workflows::vault_teller&)>;

/// What the work tells is in the operation's metadata: its last lines, and how many went before.
response begin_told(api& a, const std::string& description, vault_work work) {
  return a.start_operation(a.new_operation(description), [work = std::move(work)](auto& h) {
    constexpr std::size_t lines_max = 200;
    std::mutex lock;
    std::vector<std::string> lines;
    std::uint64_t before = 0;
    return work([&](const std::string& line) {
      const std::lock_guard guard(lock);
      if (lines.size() == lines_max) lines.erase(lines.begin()), ++before;
      lines.push_back(line);
      json_writer w;
      h.set_metadata(
          w.begin_object().field("told", lines).field("before", before).end_object().take());
    });
  });
}

/// Empty values go.
status take_vault_fields(const json_object& body, vault& v) {
  v.description = body.text("description", v.description);
  for (const auto& [field, into] : {std::pair{"config", &v.config}, {"secrets", &v.secrets}}) {
    const auto given = body.map(field).value_or(string_map{});
    for (const auto& [key, value] : given) into->insert_or_assign(key, value);
    std::erase_if(*into, [](const auto& item) { return item.second.empty(); });
  }
  if (auto good = body.good(); !good) return good;
  const auto plan = plan_of(v);
  return plan ? ok() : status(plan.error());
}

result<std::uint64_t> time_asked(const json_object& body) {
  const auto text = body.text("at");
  const auto ms = text.empty() ? UINT64_MAX : node::ms_of_rfc3339(text);
  return ms ? result<std::uint64_t>(*ms) : fail(errc::bad_request, "Invalid date in \"at\"");
}

/// What a request about a vault that is there has at hand.
struct asked_vault {
  api& a;
  const request& r;
  const state_view& s;
  const vault& v;
  const json_object& body;
};

response show_vault(const asked_vault& q) {
  json_writer w;
  begin_vault(w, q.s, q.v);
  write_vault_notes(w, q.s, q.v);
  if (q.r.asks("key")) w.field("key", value_in(q.v.secrets, vault_key));
  return sync(w.end_object().take());
}

/// Another place or key has to open before it counts.
response change_vault(const asked_vault& q) {
  auto next = q.v;
  if (auto good = take_vault_fields(q.body, next); !good) return error(good.error());
  return begin_told(
      q.a, "Changing vault " + q.v.name,
      [&a = q.a, by = q.a.for_whom(q.r), old = q.v, next](auto&) {
        const bool is_other =
            next.secrets != old.secrets || next.config.at("to") != old.config.at("to");
        if (auto there =
                is_other ? workflows::repository(a.server().data_dir(), next).open() : ok();
            !there)
          return there;
        const auto done = a.work().submit(by, replace_object{next, old.head.modified});
        if (done && next.config.at("to") != old.config.at("to"))  // it may have none of them
          for (auto n : a.server().local_view()->all<vault_note>(project_id{old.head.id.value})) {
            n.tried_ms = n.saved_ms = n.restored_ms = 0;
            (void)a.work().submit(by, note_vault{n}).ok();
          }
        return done ? ok() : status(done.error());
      });
}

response delete_vault(const asked_vault& q) {
  const auto done = q.a.submit(q.r, erase_object{key_of(q.v), {}});
  return done ? empty_sync() : error(done.error());
}

response list_vault_backups(const asked_vault& q) {
  const auto all = workflows::backups_in(q.a.work(), q.v);
  if (!all) return error(all.error());
  json_writer w;
  w.begin_array();
  for (const auto& b : *all) {
    w.begin_object().field("id", b.id).field("name", b.shown).field("location", b.owner);
    w.field("created_at", render::time(b.time_ms)).end_object();
  }
  return sync(w.end_array().take());
}

response run_or_check(const asked_vault& q) {
  if (auto there = passed_to_leader(q.a, q.r)) return *std::move(there);
  const bool is_check = q.r.path.ends_with("/check");
  return begin_told(q.a, (is_check ? "Checking vault " : "Saving to vault ") + q.v.name,
                    [&a = q.a, by = q.a.for_whom(q.r), id = q.v.head.id, is_check](auto& tell) {
                      return is_check ? workflows::check_vault(a.work(), by, id, tell)
                                      : workflows::run_vault(a.work(), by, id, true, tell);
                    });
}

response restore_of_vault(const asked_vault& q) {
  const auto at_ms = time_asked(q.body);
  if (!at_ms) return error(at_ms.error());
  const workflows::way_back wish{q.body.text("project", default_project), q.body.text("name"),
                                 *at_ms, q.body.text("as"), q.body.text("target")};
  const auto path = q.body.text("path");
  if (auto good = q.body.good(); !good) return error(good.error());
  if (wish.name.empty() && (!q.body.has("project") || !wish.as.empty() || !path.empty()))
    return error(400, "Name an instance, POOL/VOLUME, or a project alone");
  return begin_told(q.a, "Restoring from vault " + q.v.name,
                    [&a = q.a, r = q.r, v = q.v, wish, path](auto& tell) {
                      return path.empty()
                                 ? workflows::restore_from(a.work(), a.for_whom(r), v, wish, tell)
                                 : return_folder(a, r, v, wish, path, tell);
                    });
}

/// It listens where the others are to find it, as one that joins does.
status become_member(api& a, const request& r, const json_object& body, std::uint64_t at_ms,
                     const workflows::vault_teller& tell) {
  vault v;
  v.name = r.found.at("name");
  if (!body.has("config") || !body.object("secrets").has(vault_key))
    return fail(errc::bad_request,
                "this server is in no cluster: say where the vault is and what "
                "opens it (--to, --key-file), or join with --token");
  if (auto good = take_vault_fields(body, v); !good) return good;
  const auto before = a.addresses().now();
  const auto address = body.text("address");
  const auto wanted = a.addresses().is_fixed() || address.empty() ? result<addresses>(before)
                                                                  : for_join(before, address);
  if (!wanted) return wanted.error();
  if (auto heard = a.addresses().set(*wanted); !heard) return heard;
  auto done =
      workflows::restore_records(a.work(), a.for_whom(r), v, body.text("member", a.server().name()),
                                 body.text("cluster"), at_ms, tell);
  if (!done && !a.server().is_clustered()) (void)a.addresses().set(before).ok();
  return done;
}

response restore_everything(api& a, const request& r, const json_object& body) {
  const auto at_ms = time_asked(body);
  if (!at_ms) return error(at_ms.error());
  return begin_told(
      a, "Restoring from vault " + r.found.at("name"), [&a, r, body, at_ms = *at_ms](auto& tell) {
        if (auto is = a.server().is_clustered() ? ok() : become_member(a, r, body, at_ms, tell);
            !is)
          return is;
        const auto now = a.server().read(node::freshness::strict);
        const auto v = now ? now->state->by_name<vault>({}, r.found.at("name")) : std::nullopt;
        if (!v) return status(now ? fail(errc::not_found, "Vault not found") : now.error());
        return workflows::restore_member(a.work(), a.for_whom(r), *v, at_ms, tell);
      });
}

response create_vault(api& a, const request& r, const json_object& body) {
  vault v;
  v.name = body.text("name");
  if (auto good = take_vault_fields(body, v); !good) return error(good.error());
  return begin_told(a, "Creating vault", [&a, by = a.for_whom(r), v](auto&) {
    return workflows::create_vault(a.work(), by, v);
  });
}

response list_vaults(const request& r, const state_view& s) {
  std::vector<std::string> urls;
  std::vector<std::string> objects;
  for (const auto& v : s.all<vault>()) {
    urls.push_back("/1.0/vaults/" + v.name);
    json_writer w;
    begin_vault(w, s, v);
    objects.push_back(w.end_object().take());
  }
  return list_answer(r, urls, objects);
}

response work_of_member(api& a, const request& r) {
  const auto work = json_object::parse(r.parameter("work"));
  if (!work) return error(work.error());
  const auto said = workflows::work_for_vault(a.work(), a.for_whom(r),
                                              {units::number(r.found.at("id")).value_or(0)},
                                              work->texts().value_or(string_map{}));
  if (!said) return error(said.error());
  response out;
  out.body = *said;
  return out;
}

}  // namespace

void add_vault_routes(router& routes, api& a) {
  const auto add = [&](const char* method, const std::string& path, auto then) {
    routes.add(method, "/1.0/vaults" + path, [&a, then](const request& r, const captures&) {
      const auto body = json_object::parse(r.body.empty() ? "{}" : r.body);
      return body ? then(a, r, *body) : error(body.error());
    });
  };
  const auto of_vault = [](response (*then)(const asked_vault&)) {
    return [then](api& on, const request& r, const json_object& body) {
      // Without a quorum, too, people get at its key and see what lies there.
      const auto now =
          on.server().read(r.method == "GET" ? node::freshness::usual : node::freshness::strict);
      if (!now) return error(now.error());
      const auto v = now->state->by_name<vault>({}, r.found.at("name"));
      return v ? then({on, r, *now->state, *v, body}) : error(404, "Vault not found");
    };
  };
  routes.add("GET", "/1.0/vaults",
             a.reading([](const request& r, const captures&, const state_view& s) {
               return list_vaults(r, s);
             }));
  add("POST", "", create_vault);
  add("GET", "/{name}", of_vault(show_vault));
  add("PATCH", "/{name}", of_vault(change_vault));
  add("DELETE", "/{name}", of_vault(delete_vault));
  add("GET", "/{name}/backups", of_vault(list_vault_backups));
  add("POST", "/{name}/run", of_vault(run_or_check));
  add("POST", "/{name}/check", of_vault(run_or_check));
  add("POST", "/{name}/restore", of_vault(restore_of_vault));
  add("POST", "/{name}/everything", restore_everything);
  routes.add("POST", "/internal/vaults/{id}",
             [&a](const request& r, const captures&) { return work_of_member(a, r); });
}

}  // namespace muster::http
