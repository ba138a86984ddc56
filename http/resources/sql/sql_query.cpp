#include "http/resources/sql/sql_query.hpp"

#include "http/resources/sql/sql_tables.hpp"
#include "schemas/basic/limits.hpp"
#include "schemas/json/json_writer.hpp"
#include "storage/threads/resource_lock.hpp"

#include <memory>
#include <sqlite3.h>

namespace muster::http {

namespace {

using clock = std::chrono::steady_clock;

constexpr int steps_between_looks = 1000;

struct close_database {
  void operator()(sqlite3* db) const { sqlite3_close(db); }
};
struct finalize {
  void operator()(sqlite3_stmt* s) const { sqlite3_finalize(s); }
};
using statement = std::unique_ptr<sqlite3_stmt, finalize>;

int only_reading(void*, int action, const char*, const char* function, const char*, const char*) {
  if (action == SQLITE_FUNCTION)
    return function && std::string_view(function) == "load_extension" ? SQLITE_DENY : SQLITE_OK;
  const bool reads = action == SQLITE_SELECT || action == SQLITE_READ || action == SQLITE_RECURSIVE;
  return reads ? SQLITE_OK : SQLITE_DENY;
}

int is_late(void* deadline) { return clock::now() > *static_cast<clock::time_point*>(deadline); }

failure refused(sqlite3* db, int code) {
  if (code == SQLITE_AUTH)
    return fail(errc::bad_request,
                "Only SELECT is possible: the state is changed through the API, never by SQL");
  if (code == SQLITE_INTERRUPT) return fail(errc::timed_out, "The query timed out");
  if (code == SQLITE_NOMEM || code == SQLITE_TOOBIG)
    return fail(errc::too_large, "The query exceeds the memory limit");
  return fail(errc::bad_request, std::string("Failed to execute query: ") + sqlite3_errmsg(db));
}

void write_cell(json_writer& w, sqlite3_stmt* s, int column) {
  switch (sqlite3_column_type(s, column)) {
    case SQLITE_NULL:
      w.null();
      return;
    case SQLITE_INTEGER:
      w.value(static_cast<std::int64_t>(sqlite3_column_int64(s, column)));
      return;
    case SQLITE_FLOAT: {
      char text[40];
      std::snprintf(text, sizeof text, "%.17g", sqlite3_column_double(s, column));
      w.raw(text);
      return;
    }
    default: {
      const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(s, column));
      w.value(std::string_view(text ? text : "",
                               static_cast<std::size_t>(sqlite3_column_bytes(s, column))));
    }
  }
}

status write_result(json_writer& w, sqlite3* db, sqlite3_stmt* s) {
  const int columns = sqlite3_column_count(s);
  w.begin_object().field("type", "select").key("columns").begin_array();
  for (int i = 0; i < columns; ++i) w.value(sqlite3_column_name(s, i));
  w.end_array().key("rows").begin_array();
  int code = 0;
  while ((code = sqlite3_step(s)) == SQLITE_ROW) {
    if (w.text().size() > limits::sql_answer_bytes_max)
      return fail(errc::too_large, "The query result is too large: select fewer rows");
    w.begin_array();
    for (int i = 0; i < columns; ++i) write_cell(w, s, i);
    w.end_array();
  }
  if (code != SQLITE_DONE) return refused(db, code);
  w.end_array().field("rows_affected", 0).end_object();
  return ok();
}

using database = std::unique_ptr<sqlite3, close_database>;

result<database> open_filled(const sql_source& from, sql_database which) {
  sqlite3* opened = nullptr;
  sqlite3_hard_heap_limit64(limits::sql_memory_bytes_max);
  const int made = sqlite3_open(":memory:", &opened);
  database db(opened);
  if (made != SQLITE_OK)
    return fail(errc::busy, "not enough memory for the SQL tables of the cluster state");
  if (!fill_tables(opened, from, which)) return refused(opened, SQLITE_NOMEM);
  return db;
}

/// Each column of the first row, or the first column of each row.
std::vector<std::string> texts_of(sqlite3* db, const std::string& query) {
  sqlite3_stmt* prepared = nullptr;
  sqlite3_prepare_v2(db, query.c_str(), -1, &prepared, nullptr);
  const statement s(prepared);
  std::vector<std::string> all;
  while (s && sqlite3_step(s.get()) == SQLITE_ROW)
    all.emplace_back(reinterpret_cast<const char*>(sqlite3_column_text(s.get(), 0)));
  return all;
}

/// SQLite quotes the values itself.
std::string rows_as_statements(const std::string& table, const std::vector<std::string>& columns) {
  std::string values;
  for (const auto& c : columns)
    values += (values.empty() ? "quote(" : " || ',' || quote(") + c + ")";
  return "SELECT 'INSERT INTO " + table + " VALUES(' || " + values + " || ');' FROM " + table;
}

/// One query runs at a time, because SQLite's memory limit applies to the whole process.
storage::resource_lock lock_sql_engine(clock::time_point deadline) {
  return {storage::lock_kind::sql_engine, {}, deadline};
}

}  // namespace

result<std::string> dump_sql(const sql_source& from, sql_database which) {
  const auto turn = lock_sql_engine(clock::now() + limits::sql_deadline);
  if (!turn) return fail(errc::busy, "another query is running; try again");
  const auto db = open_filled(from, which);
  if (!db) return db.error();
  std::string text = "BEGIN TRANSACTION;\n" + sql_schema();
  for (const auto& table :
       texts_of(db->get(), "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY rowid")) {
    const auto columns = texts_of(db->get(), "SELECT name FROM pragma_table_info('" + table + "')");
    for (const auto& row : texts_of(db->get(), rows_as_statements(table, columns)))
      text += row + "\n";
    if (text.size() > limits::sql_answer_bytes_max)
      return fail(errc::too_large, "The dump is too large: query each table with SELECT");
  }
  return text + "COMMIT;\n";
}

result<std::string> run_sql(const sql_source& from, sql_database which, const std::string& query,
                            clock::time_point deadline) {
  const auto turn = lock_sql_engine(deadline);
  if (!turn) return fail(errc::busy, "another query is running; try again");
  const auto filled = open_filled(from, which);
  if (!filled) return filled.error();
  auto* const opened = filled->get();
  sqlite3_set_authorizer(opened, only_reading, nullptr);
  sqlite3_progress_handler(opened, steps_between_looks, is_late, &deadline);
  json_writer w;
  w.begin_object().key("Results").begin_array();
  const char* rest = query.c_str();
  while (*rest) {
    sqlite3_stmt* prepared = nullptr;
    const int code = sqlite3_prepare_v2(opened, rest, -1, &prepared, &rest);
    const statement s(prepared);
    if (code != SQLITE_OK) return refused(opened, code);
    if (!prepared) continue;  // only space or a comment was left
    if (!sqlite3_stmt_readonly(prepared)) return refused(opened, SQLITE_AUTH);
    if (auto written = write_result(w, opened, prepared); !written) return written.error();
  }
  return w.end_array().end_object().take();
}

}  // namespace muster::http
