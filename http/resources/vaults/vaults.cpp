#include "actors/node/join_token.hpp"
#include "actors/node/node.hpp"
#include "actors/vaults/disaster_recovery.hpp"
#include "actors/vaults/path_restore.hpp"
#include "actors/vaults/vault_setup.hpp"
#include "http/config/member_config.hpp"
#include "http/listeners/addresses.hpp"
#include "http/listeners/listeners.hpp"
#include "http/resources/instances/requests.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/vaults/vault_json.hpp"
#include "schemas/basic/units.hpp"
#include "schemas/vault_secrets.hpp"

/// /1.0/vaults: the routes of `muster vault`.
namespace muster::http {

namespace {

using vault_work = std::function<status(const workflows::vault_job&)>;

/// Starts an operation that runs a vault job, and publishes the job's output and progress in its
/// metadata.
response begin_vault_operation(api& a, const request& r, const std::string& description,
                               object_id id, vault_work work) {
  return a.begun(workflows::begin_vault_job(a.work(), a.for_whom(r), a.new_operation(description),
                                            id, std::move(work)));
}

/// Applies a request body to a vault. An empty value removes its key.
status apply_vault_fields(const json_object& body, vault& v) {
  v.description = body.text("description", v.description);
  for (const auto& [field, into] : {std::pair{"config", &v.config}, {"secrets", &v.secrets}}) {
    const auto given = body.map(field).value_or(string_map{});
    for (const auto& [key, value] : given) into->insert_or_assign(key, value);
    std::erase_if(*into, [](const auto& item) { return item.second.empty(); });
  }
  for (const auto& [name, value] : body.map("secrets").value_or(string_map{}))
    MUSTER_TRY(check_vault_secret(name, value));
  MUSTER_TRY(body.good());
  if (!v.uuid.empty() && !v.secrets.contains(vault_key))
    return fail(errc::bad_request,
                "The key of a vault cannot be removed: use muster vault rotate-key");
  const auto plan = plan_of(v);
  return plan ? ok() : status(plan.error());
}

result<std::uint64_t> requested_time(const json_object& body) {
  const auto text = body.text("at");
  const auto ms = text.empty() ? UINT64_MAX : node::ms_of_rfc3339(text);
  return ms ? result<std::uint64_t>(*ms) : fail(errc::bad_request, "Invalid date in \"at\"");
}

/// The context of a request about an existing vault.
struct vault_request {
  api& a;
  const request& r;
  const state_view& s;
  const vault& v;
  const json_object& body;
};

response show_vault(const vault_request& q) {
  json_writer w;
  begin_vault(w, q.s, q.v);
  write_vault_notes(w, q.s, q.v);
  if (q.r.asks("key")) w.field("key", value_in(q.v.secrets, vault_key));
  return sync(w.end_object().take());
}

response change_vault(const vault_request& q) {
  auto next = q.v;
  if (auto good = apply_vault_fields(q.body, next); !good) return error(good.error());
  const bool sets_records = q.body.object("config").has("records");
  return begin_vault_operation(q.a, q.r, "Changing vault " + q.v.name, q.v.head.id,
                               [&a = q.a, old = q.v, next, sets_records](auto& job) {
                                 return workflows::change_vault(a.work(), job, old, next,
                                                                sets_records);
                               });
}

response rotate_key_of_vault(const vault_request& q) {
  if (auto there = forward_to_leader(q.a, q.r)) return *std::move(there);
  const auto key = q.body.text("key");
  if (auto good = q.body.good(); !good) return error(good.error());
  if (auto good = check_vault_secret(vault_key, key); !good) return error(good.error());
  // restic reads the new key from a file, so refuse a key that would not be read back unchanged.
  if (const auto read = decode_secret_file(key); !key.empty() && (!read || *read != key))
    return error(400, "The new key must be text that neither begins nor ends with white space");
  return begin_vault_operation(q.a, q.r, "Replacing the key of vault " + q.v.name, q.v.head.id,
                               [&a = q.a, id = q.v.head.id, key](auto& job) {
                                 return workflows::rotate_vault_key(a.work(), job, id, key);
                               });
}

response cancel_work_of_vault(const vault_request& q) {
  const bool drops_steps = q.body.flag("forget");
  if (auto good = q.body.good(); !good) return error(good.error());
  return begin_vault_operation(q.a, q.r, "Cancelling the work of vault " + q.v.name, {},
                               [&a = q.a, id = q.v.head.id, drops_steps](auto& job) {
                                 return workflows::cancel_vault_work(a.work(), job, id,
                                                                     drops_steps);
                               });
}

response delete_vault(const vault_request& q) {
  const auto done = q.a.submit(q.r, erase_object{key_of(q.v), {}});
  return done ? empty_sync() : error(done.error());
}

response list_vault_backups(const vault_request& q) {
  const auto all = workflows::backups_in(q.a.work(), {q.a.server().data_dir(), q.v}, q.v);
  if (!all) return error(all.error());
  json_writer w;
  write_vault_backups(w, q.s, *all);
  return sync(w.take());
}

response run_or_check(const vault_request& q) {
  if (auto there = forward_to_leader(q.a, q.r)) return *std::move(there);
  const bool is_check = q.r.path.ends_with("/check");
  return begin_vault_operation(q.a, q.r,
                               (is_check ? "Checking vault " : "Saving to vault ") + q.v.name,
                               q.v.head.id, [&a = q.a, id = q.v.head.id, is_check](auto& job) {
                                 return is_check ? workflows::check_vault(a.work(), job, id)
                                                 : workflows::run_vault(a.work(), job, id, true);
                               });
}

result<workflows::restore_selection> read_restore(const json_object& body) {
  const auto at_ms = requested_time(body);
  MUSTER_TRY(at_ms);
  workflows::restore_selection spec{{body.text("project"), body.text("name"), body.text("id"),
                                     body.text("cluster"), body.text("target"), *at_ms},
                                    body.text("as")};
  auto& options = spec.options;
  options.project = body.text("target_project");
  options.copies_volumes = body.flag("copy_volumes");
  options.ignores_space = body.flag("ignore_space");
  options.is_dry_run = body.flag("dry_run");
  for (const auto& [field, into] :
       {std::pair{"pools", &options.pools}, {"networks", &options.networks}}) {
    auto mapping =
        workflows::name_mapping::parse(body.list(field).value_or(std::vector<std::string>{}));
    MUSTER_TRY(mapping);
    *into = *std::move(mapping);
  }
  const bool has_path = !body.text("path").empty();
  MUSTER_TRY(body.good());
  if (spec.query.name.empty() && spec.query.id.empty() &&
      (spec.query.project.empty() || !spec.as.empty() || has_path))
    return fail(errc::bad_request,
                "Name an instance, POOL/VOLUME, the id of a backup, or a project alone");
  if (has_path &&
      (options.copies_volumes || !options.pools.names.empty() || !options.networks.names.empty()))
    return fail(errc::bad_request,
                "--path restores into an existing instance: leave out --pool, --network and "
                "--copy-volumes");
  return spec;
}

response restore_from_vault(const vault_request& q) {
  const auto options = read_restore(q.body);
  if (!options) return error(options.error());
  return begin_vault_operation(
      q.a, q.r, "Restoring from vault " + q.v.name, q.v.head.id,
      [&a = q.a, r = q.r, v = q.v, options = *options, path = q.body.text("path")](auto& job) {
        const auto connect = [&](const instance& i) {
          return a.dial_files(r, *a.server().local_view(), i, access::member);
        };
        return path.empty() ? workflows::restore_from(a.work(), job, v, options)
                            : workflows::restore_path(a.work(), connect, job, v, options, path);
      });
}

/// Makes this server a member of the cluster whose records are in the vault. The server starts to
/// listen at `address` for the other members, as a joining server does.
status become_member(api& a, const workflows::vault_job& job, const vault& given,
                     const std::string& address, const workflows::recovery_request& options) {
  if (given.config.empty() || !given.secrets.contains(vault_key))
    return fail(errc::bad_request,
                "this server is not in a cluster: specify the vault's location and key (--to, "
                "--key-file), or join with --token");
  if (options.is_dry_run) return workflows::restore_records(a.work(), job, given, options);
  const auto before = a.addresses().now();
  const auto wanted = a.addresses().is_fixed() || address.empty() ? result<addresses>(before)
                                                                  : for_join(before, address);
  MUSTER_TRY(wanted);
  MUSTER_TRY(a.addresses().set(*wanted));
  auto done = workflows::restore_records(a.work(), job, given, options);
  if (!done && !a.server().is_clustered())
    warn_on_error(a.addresses().set(before), "Failed to restore the previous listen addresses");
  return done;
}

status recover_server(api& a, const workflows::vault_job& job, const vault& given,
                      const std::string& address, const workflows::recovery_request& options) {
  if (!a.server().is_clustered())
    if (auto done = become_member(a, job, given, address, options); !done || options.is_dry_run)
      return done;
  const auto now = a.server().read(node::freshness::strict);
  MUSTER_TRY(now);
  const auto own = now->state->by_name<vault>({}, given.name);
  if (!own) return fail(errc::not_found, "Vault not found");
  const auto v = given.config.empty() || options.is_dry_run
                     ? result<vault>(*own)
                     : workflows::relocate_vault(a.work(), job, *own, given);
  MUSTER_TRY(v);
  job.belongs_to(v->head.id);
  return workflows::restore_member(a.work(), job, *v, options);
}

response restore_everything(api& a, const request& r, const json_object& body) {
  const auto at_ms = requested_time(body);
  const auto keys = at_ms ? read_member_config(body) : at_ms.error();
  if (!keys) return error(keys.error());
  const workflows::recovery_request options{body.text("member", a.server().name()),
                                            body.text("cluster"),
                                            *at_ms,
                                            *keys,
                                            body.flag("ignore_space"),
                                            body.flag("dry_run")};
  vault given;
  given.name = r.found.at("name");
  if (auto good = body.has("config") ? apply_vault_fields(body, given) : body.good(); !good)
    return error(good.error());
  return begin_vault_operation(a, r, "Restoring from vault " + given.name, {},
                               [&a, given, address = body.text("address"), options](auto& job) {
                                 return recover_server(a, job, given, address, options);
                               });
}

response create_vault(api& a, const request& r, const json_object& body) {
  using workflows::new_repository;
  vault v;
  v.name = body.text("name");
  const auto rule = body.flag("existing")          ? new_repository::refused
                    : body.flag("refuse_own_disk") ? new_repository::not_on_own_disk
                                                   : new_repository::allowed;
  if (auto good = apply_vault_fields(body, v); !good) return error(good.error());
  return begin_vault_operation(a, r, "Creating vault", {}, [&a, v, rule](auto& job) {
    return workflows::create_vault(a.work(), job, v, rule);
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

}  // namespace

void add_vault_routes(router& routes, api& a) {
  const auto add = [&](const char* method, const std::string& path, auto then) {
    routes.add(method, "/1.0/vaults" + path, [&a, then](const request& r, const captures&) {
      const auto body = json_object::parse(r.body.empty() ? "{}" : r.body);
      return body ? then(a, r, *body) : error(body.error());
    });
  };
  const auto of_vault = [](response (*then)(const vault_request&)) {
    return [then](api& on, const request& r, const json_object& body) {
      // GET requests allow a stale read, so that users can read the vault's key and list its
      // backups even without a quorum.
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
  add("POST", "/{name}/cancel", of_vault(cancel_work_of_vault));
  add("POST", "/{name}/key", of_vault(rotate_key_of_vault));
  add("POST", "/{name}/restore", of_vault(restore_from_vault));
  add("POST", "/{name}/everything", restore_everything);
}

}  // namespace muster::http
