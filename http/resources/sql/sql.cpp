#include "actors/node/node.hpp"
#include "http/resources/resources.hpp"
#include "http/resources/sql/sql_query.hpp"
#include "schemas/basic/limits.hpp"

namespace muster::http {

namespace {

/// `incus admin sql` and nobody else: the tables hold everything.
bool is_admin(const request& r) { return r.peer.is_unix; }

/// What the tables are made of, for as long as it is kept.
struct source {
  std::shared_ptr<const state_view> state;
  sql_source from;
};

result<source> source_now(api& a) {
  auto read = a.server().read(node::freshness::usual);
  if (!read) return read.error();
  auto now = a.server().now();
  if (!now) return now.error();
  const auto self = a.server().self();
  auto own = read->state->row<member>({}, {self.value}).value_or(member{}).own_config;
  if (const auto at = a.addresses().now(); !at.core.empty()) own["core.https_address"] = at.core;
  const std::shared_ptr<const state_view> state = std::move(read->state);
  return source{state, {*state, (*now)->board().raft.members, self, std::move(own)}};
}

sql_database database_called(const std::string& name) {
  return name == "local" ? sql_database::local : sql_database::global;
}

response run(api& a, const request& r) {
  if (!is_admin(r)) return error(403, "not authorized");
  auto body = json_object::parse(r.body);
  if (!body) return error(body.error());
  const auto database = body->text("database");
  const auto query = body->text("query");
  if (auto good = body->good(); !good) return error(good.error());
  if (database != "global" && database != "local") return error(400, "Invalid database");
  if (query.empty()) return error(400, "No query provided");
  const auto what = source_now(a);
  if (!what) return error(what.error());
  auto done =
      run_sql(what->from, database_called(database), query, clock::now() + limits::sql_deadline);
  return done ? sync(*done) : error(done.error());
}

/// `.schema`, `.dump`
response show_tables(api& a, const request& r) {
  if (!is_admin(r)) return error(403, "not authorized");
  auto text = result<std::string>(sql_schema());
  if (r.parameter("schema") != "1") {
    const auto what = source_now(a);
    if (!what) return error(what.error());
    text = dump_sql(what->from, database_called(r.parameter("database")));
  }
  if (!text) return error(text.error());
  json_writer w;
  return sync(w.begin_object().field("text", *text).end_object().take());
}

}  // namespace

void add_sql_routes(router& routes, api& a) {
  routes.add("POST", "/internal/sql",
             [&a](const request& r, const captures&) { return run(a, r); });
  routes.add("GET", "/internal/sql",
             [&a](const request& r, const captures&) { return show_tables(a, r); });
}

}  // namespace muster::http
