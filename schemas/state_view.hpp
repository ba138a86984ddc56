#pragma once
#include "schemas/relations/references.hpp"

#include <functional>
#include <limits>
#include <optional>

namespace muster {

/// One moment of the state. Implemented over a RocksDB snapshot, over std::map, and by apply's
/// overlay.
class state_view {
public:
  virtual ~state_view() = default;
  [[nodiscard]] virtual row_ptr get(const row_key& key) const = 0;
  /// Id of the row of `where` with this name in `project`; none if there is none.
  [[nodiscard]] virtual std::optional<object_id> find(table where, project_id project,
                                                      std::string_view name) const = 0;
  using visitor = std::function<bool(const object&)>;
  /// Rows of one table (of one project, or of all in project order) by id; stops when `see` returns
  /// false.
  virtual void each(table where, std::optional<project_id> project, const visitor& see) const = 0;
  /// Keys of the rows of `from` (of one project, or of all) that refer to it, in order; `most` at
  /// most.
  [[nodiscard]] virtual std::vector<row_key> find_referrers(const target& to, table from,
                                                            std::optional<project_id> project,
                                                            std::size_t most) const = 0;
  /// Entry after which the state is as shown.
  [[nodiscard]] virtual log_index applied() const = 0;

  [[nodiscard]] std::vector<row_key> referrers(
      const target& to, table from, std::optional<project_id> project = std::nullopt,
      std::size_t most = std::numeric_limits<std::size_t>::max()) const {
    return find_referrers(to, from, project, most);
  }

  // Typed forms of the above.
  template <class T>
  [[nodiscard]] std::optional<T> row(project_id project, object_id id) const {
    const auto found = get({T::where, project, id});
    if (!found) return std::nullopt;
    return std::get<T>(*found);
  }
  template <class T>
  [[nodiscard]] std::optional<T> by_name(project_id project, std::string_view name) const {
    auto id = find(T::where, project, name);
    if (!id) return std::nullopt;
    return row<T>(project, *id);
  }
  template <class T>
  [[nodiscard]] std::vector<T> all(std::optional<project_id> project = std::nullopt) const {
    std::vector<T> rows;
    each(T::where, project, [&](const object& o) {
      rows.push_back(std::get<T>(o));
      return true;
    });
    return rows;
  }
  /// The rows that refer to it, as `all` would give them.
  template <class T>
  [[nodiscard]] std::vector<T> referring(const target& to,
                                         std::optional<project_id> project = std::nullopt) const {
    std::vector<T> rows;
    for (const auto& key : referrers(to, T::where, project)) rows.push_back(std::get<T>(*get(key)));
    return rows;
  }
  template <class T>
  [[nodiscard]] bool is_referred(const target& to) const {
    return !referrers(to, T::where, std::nullopt, 1).empty();
  }
  /// The one row of counters, cluster, server_config.
  template <class T>
  [[nodiscard]] std::optional<T> only() const {
    return row<T>({}, object_id{1});
  }
  /// Returns a row without copying it, or null.
  template <class T>
  [[nodiscard]] std::shared_ptr<const T> shared_row(project_id project, object_id id) const {
    const auto found = get({T::where, project, id});
    return {found, std::get_if<T>(found.get())};
  }
  /// Returns the cluster's format level.
  [[nodiscard]] std::uint32_t cluster_level() const {
    const auto found = shared_row<cluster>({}, {1});
    return found ? found->level : cluster{}.level;
  }
};

}  // namespace muster
